/**
 * A letter passes through hundreds of small functions, each once. V8 is set for few hot loops: left alone, it runs a
 * node's first thousands of letters on slow code, while the one helper thread is busy with the dearest compiler.
 */
import { setFlagsFromString } from 'node:v8';

/** Measured on V8 13 (Node 24), whose own values are 400, 500, inlining, and 3,000. */
const compilerFlags = [
  '--invocation-count-for-maglev=100',
  '--minimum-invocations-after-ic-update=100',
  '--no-maglev-inlining',
  '--invocation-count-for-turbofan=8000',
];

/**
 * Have the quick compiler (Maglev) begin sooner and the thorough one later, for the whole process. Call it after the
 * start, since cached code is only taken under the flags that it was made with. Another V8, whose flags may differ,
 * is left alone, and so is one whose compilers the operator has set.
 */
export function tuneCompiler(): void {
  const hasMaglev = Boolean(Reflect.get(process.config.variables, 'v8_enable_maglev'));
  const isSet = process.execArgv.some((flag) => /^--.*(maglev|turbofan)/.test(flag));
  if (process.versions.v8.startsWith('13.') && hasMaglev && !isSet)
    setFlagsFromString(compilerFlags.join(' '));
}
