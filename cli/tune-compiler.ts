/**
 * Tunes V8 for message handling, which calls hundreds of small functions once each. V8's defaults suit a few hot loops:
 * a node's first thousands of messages would run unoptimized while the single helper thread is busy with the most
 * expensive compiler.
 */
import { flushCompileCache } from 'node:module';
import { setFlagsFromString } from 'node:v8';

/**
 * Flags that make V8 optimise sooner. They were tuned on V8 13, whose defaults V8 14 (Node.js 26) keeps: in this order,
 * 400, 500, inlining on, and 3,000.
 */
const compilerFlags = [
  '--invocation-count-for-maglev=100',
  '--minimum-invocations-after-ic-update=100',
  '--no-maglev-inlining',
  '--invocation-count-for-turbofan=8000',
];

/**
 * Makes the fast compiler (Maglev) start sooner and the optimizing one later. Call it after startup, because the code
 * cache is valid only under the flags it was built with. Does nothing on other V8 versions, or if the operator has set
 * compiler flags.
 */
export function tuneCompiler(): void {
  // Node.js writes the cache at exit, which a killed node never reaches.
  flushCompileCache();
  const hasMaglev = Boolean(Reflect.get(process.config.variables, 'v8_enable_maglev'));
  const isSet = process.execArgv.some((flag) => /^--.*(maglev|turbofan)/.test(flag));
  if (process.versions.v8.startsWith('14.') && hasMaglev && !isSet)
    setFlagsFromString(compilerFlags.join(' '));
}
