/** Node's own modules as a simulated behaviour has them: those that only reckon, and of the others what is harmless. */
import { createRequire } from 'node:module';
import type { RefuseCall } from '../check/tripwire.ts';
import type { OutsideReader } from './outside.ts';

const loadReal = createRequire(import.meta.url);

const plainModules = ['assert', 'buffer', 'events', 'path', 'querystring', 'string_decoder', 'url', 'util'];

/** What is written, nobody reads back unseen. */
const harmless: Readonly<Record<string, readonly string[]>> = {
  crypto: ['createHash', 'createHmac', 'hash', 'getHashes', 'timingSafeEqual'],
  fs: ['writeFileSync', 'appendFileSync', 'mkdirSync'],
  os: [],
  process: ['cwd', 'emitWarning'],
};

/** `require` for a behaviour: every other function of a module ends the run when it is called. */
export function createNodeModules(
  outside: OutsideReader,
  refuse: RefuseCall,
  replaced: Readonly<Record<string, object>>,
): (id: string) => object {
  const own: Readonly<Record<string, object>> = { fs: outside.files, process: { env: outside.env } };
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
    // Asked for by name alone: some are deprecated, and say so when they are looked at.
    const value: unknown = Reflect.get(real, name);
    if (typeof value !== 'function' || allowed.includes(name)) return value;
    const wire = () => refuse(`${module}.${name}`);
    // As in `process.hrtime.bigint()`.
    return Object.assign(wire, { bigint: wire });
  };
  const part = names.map((name) => [name, { enumerable: true, configurable: true, get: () => read(name) }]);
  return Object.defineProperties({}, Object.fromEntries(part));
}
