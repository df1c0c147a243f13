/**
 * Canonical JSON (RFC 8785) and the bytes that are signed and hashed. Each kind of signed object has a domain
 * tag, so that a signature over one kind can never be shown as a signature over another.
 */
import canonicalize from 'canonicalize';
import { pooledUtf8 } from '../bytes.ts';

/** The domain-separation tag that precedes the canonical JSON in signed bytes. */
export type SignatureDomain = `amp/1/${string}`;

/**
 * RFC 8785 text of a JSON value. Keys whose value is `undefined` are left out.
 * @throws Error on values that have no JSON form (NaN, lone surrogates, cycles): decoders refuse these first.
 */
export function toCanonicalJson(value: unknown): string {
  const sorted = sortKeys(value, 0);
  const quick = sorted === unusual ? undefined : JSON.stringify(sorted);
  // `JSON.stringify` escapes a lone surrogate, which must be refused.
  const text = quick === undefined || quick.includes('\\ud') ? canonicalize(value) : quick;
  if (text === undefined) throw new TypeError('undefined has no canonical JSON');
  return text;
}

/** The bytes to sign: the domain tag, a line feed, the canonical JSON of the object without its `sig`. */
export function signingBytes(domain: SignatureDomain, object: Readonly<Record<string, unknown>>): Uint8Array {
  const { sig: _, ...unsigned } = object;
  return pooledUtf8(`${domain}\n${toCanonicalJson(unsigned)}`);
}

const unusual = Symbol('unusual');
const depthMax = 64;

/**
 * Copies plain data with its keys in order, so that `JSON.stringify` writes RFC 8785 text, at twice the library's speed.
 * Anything else is `unusual`, including a key that begins with a digit: objects keep integer keys in numeric order.
 */
function sortKeys(value: unknown, depth: number): unknown {
  if (typeof value === 'number') return Number.isFinite(value) ? value : unusual;
  if (typeof value !== 'object' || value === null) return typeof value === 'function' ? unusual : value;
  if (depth > depthMax) return unusual;
  if (Array.isArray(value)) {
    const items: unknown[] = [];
    for (const item of value) {
      const sorted = sortKeys(item, depth + 1);
      if (sorted === unusual) return unusual;
      items.push(sorted);
    }
    return items;
  }
  if (Object.getPrototypeOf(value) !== Object.prototype) return unusual;
  const copy: Record<string, unknown> = {};
  for (const key of Object.keys(value).sort()) {
    const sorted = sortKeys((value as Record<string, unknown>)[key], depth + 1);
    if (sorted === unusual || key.charCodeAt(0) <= 0x39 || key === '__proto__') return unusual;
    copy[key] = sorted;
  }
  return copy;
}
