/** The Node.js modules available to a simulated behaviour: pure modules in full, and safe functions of the others. */
import { createRequire } from 'node:module';
import type { RefuseCall } from '../check/tripwire.ts';
import type { OutsideReader } from './outside.ts';

const loadReal = createRequire(import.meta.url);

const plainModules = ['assert', 'buffer', 'events', 'path', 'querystring', 'string_decoder', 'url', 'util'];

/** Allowed functions of impure modules. Writing files is safe because every read is recorded. */
const harmless: Readonly<Record<string, readonly string[]>> = {
  crypto: ['createHash', 'createHmac', 'hash', 'getHashes', 'timingSafeEqual'],
  fs: ['writeFileSync', 'appendFileSync', 'mkdirSync'],
  os: [],
  process: ['cwd', 'emitWarning'],
};

/** Creates the `require` of a behaviour. Calling a function that is not allowed fails the run. */
export function createNodeModules(
  outside: OutsideReader,
  refuse: RefuseCall,
  replaced: Readonly<Record<string, object>>,
): (id: string) => object {
  // Without `nextTick`, the client batches its frames in microtasks, which run in virtual time.
  const ownProcess = { env: outside.env, nextTick: undefined };
  const own: Readonly<Record<string, object>> = { fs: outside.files, process: ownProcess };
  const made = new Map<string, object>();
  return (id) => {
    const name = id.replace(/^node:/, '');
    if (plainModules.includes(name)) return loadReal(id);
    const known =
      made.get(name) ??
      restrict(name, loadReal(id), harmless[name] ?? [], { ...own[name], ...replaced[name] }, refuse);
    made.set(name, known);
    return known;
  };
}

function restrict(
  module: string,
  real: object,
  allowed: readonly string[],
  own: object,
  refuse: RefuseCall,
): object {
  const names = Object.getOwnPropertyNames(real);
  const read = (name: string): unknown => {
    if (name in own) return Reflect.get(own, name);
    // Read lazily, because accessing a deprecated export prints a warning.
    const value: unknown = Reflect.get(real, name);
    if (typeof value !== 'function' || allowed.includes(name)) return value;
    const wire = () => refuse(`${module}.${name}`);
    // As in `process.hrtime.bigint()`.
    return Object.assign(wire, { bigint: wire });
  };
  const part = names.map((name) => [name, { enumerable: true, configurable: true, get: () => read(name) }]);
  return Object.defineProperties({}, Object.fromEntries(part));
}
