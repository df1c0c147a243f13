/** Agent addresses in the light mode. They are valid DIDs that end in the agent's index, so no lookup table is needed. */
import type { Did } from '../../protocol/brand.ts';
import { encodeDid } from '../../protocol/identity/did.ts';

const alphabet = '123456789ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz';
/** Four base-58 digits number eleven million agents. */
const digitCount = 4;
const stem = encodeDid(new Uint8Array(32).fill(7)).slice(0, -digitCount);
const digits = Int8Array.from({ length: 128 }, (_, code) => alphabet.indexOf(String.fromCharCode(code)));
/** Up to this many agents, copying the list of all others is faster than a proxy. */
const copiedMax = 128;

export function createAddresses(count: number): readonly Did[] {
  const bytes = Buffer.from(stem.padEnd(stem.length + digitCount), 'latin1');
  return Array.from({ length: count }, (_, index) => {
    for (let at = bytes.length - 1, rest = index; at >= stem.length; at--, rest = Math.floor(rest / 58)) {
      bytes[at] = alphabet.charCodeAt(rest % 58);
    }
    return bytes.toString('latin1') as Did;
  });
}

const idEndings = Array.from({ length: 1_000 }, (_, at) => String(at).padStart(3, '0'));

/** Creates UUIDs whose last group is a decimal counter. It formats a number only once per thousand ids. */
export class MessageIds {
  #count = 0;
  #stem = '';

  next(): string {
    const at = this.#count++ % 1_000;
    if (at === 0) this.#stem = `019b76da-a800-7000-8000-${100_100_000 + Math.floor(this.#count / 1_000)}`;
    return this.#stem + idEndings[at];
  }
}

/** Returns the agent's index, or -1 for any other address. */
export function findAddress(dids: readonly Did[], did: string): number {
  let index = 0;
  for (let at = stem.length; at < stem.length + digitCount; at++) {
    index = index * 58 + digits[did.charCodeAt(at) & 127]!;
  }
  return dids[index] === did ? index : -1;
}

/** The first `count` addresses without that of `self`. Reading its length or one element takes constant time. */
export function listOthers(dids: readonly Did[], count: number, self: number): readonly Did[] {
  if (count > copiedMax) return new Proxy([], new LazyOthers(dids, count, self));
  return dids.slice(0, count).toSpliced(self, 1);
}

/** Fills the array when it is used in any other way, and from then on behaves like an ordinary array. */
class LazyOthers implements ProxyHandler<Did[]> {
  readonly #dids: readonly Did[];
  readonly #count: number;
  readonly #self: number;
  #isFilled = false;

  constructor(dids: readonly Did[], count: number, self: number) {
    this.#dids = dids;
    this.#count = count;
    this.#self = self;
  }

  get(list: Did[], key: string | symbol): unknown {
    if (!this.#isFilled && typeof key === 'string') {
      if (key === 'length') return this.#count - 1;
      const at = Number(key);
      if (at >= 0 && at < this.#count - 1) return this.#dids[at < this.#self ? at : at + 1];
    }
    const value = Reflect.get(this.#fill(list), key);
    return typeof value === 'function' && key !== 'constructor' ? value.bind(list) : value;
  }

  has(list: Did[], key: string | symbol): boolean {
    return key in this.#fill(list);
  }

  ownKeys(list: Did[]): (string | symbol)[] {
    return Reflect.ownKeys(this.#fill(list));
  }

  /** Assignments also pass through this trap. */
  getOwnPropertyDescriptor(list: Did[], key: string | symbol): PropertyDescriptor | undefined {
    return Reflect.getOwnPropertyDescriptor(this.#fill(list), key);
  }

  #fill(list: Did[]): Did[] {
    if (!this.#isFilled) {
      for (let i = 0; i < this.#count; i++) if (i !== this.#self) list.push(this.#dids[i]!);
    }
    this.#isFilled = true;
    return list;
  }
}
