/**
 * Caches parsed and signature-checked records, which a node receives repeatedly from gossip and neighbours. Time, mesh
 * and authority are checked again on each receipt.
 */

import type { Did } from '../protocol/brand.ts';
import { toHex, utf8 } from '../protocol/bytes.ts';
import { evictOldest } from '../protocol/collections/bounded.ts';
import type { Keys } from '../protocol/ports.ts';
import type { SignatureDomain } from '../protocol/signing/canonical.ts';
import type { SealedBytes } from './sealed.ts';

/** The number of records cached per kind, a few MiB in all. The oldest is evicted first. */
const recordsMaxDefault = 4_096;
/** Interval at which the cache is cleared. Duplicates arrive within seconds. */
const keptMs = 300_000;

export interface RecordMemoInit {
  /** The number of records cached per kind. @default 4,096 */
  readonly recordsMax?: number;
  /** Overrides `recordsMax` for particular kinds, by signature domain. */
  readonly recordsMaxOf?: Readonly<Partial<Record<SignatureDomain, number>>>;
}

export class RecordMemo {
  /** The cached records, by signature domain and then by text. */
  readonly #byText = new Map<SignatureDomain, Map<string, SealedBytes<unknown>>>();
  /** The verified signer of each cached record body. */
  readonly #signers = new WeakMap<object, Did>();
  readonly #init: RecordMemoInit;
  #emptiedAtMs = 0;

  constructor(init: RecordMemoInit = {}) {
    this.#init = init;
  }

  /** The record that this base64url text was read as before, in the form of this domain. */
  recall(domain: SignatureDomain, text: string): SealedBytes<unknown> | undefined {
    return this.#byText.get(domain)?.get(text);
  }

  /** Caches a record and freezes it. */
  keep<Body>(domain: SignatureDomain, text: string, sealed: SealedBytes<Body>): SealedBytes<Body> {
    const kept = Object.freeze({ ...sealed, body: freezeDeep(sealed.body) });
    const known = this.#byText.get(domain) ?? new Map<string, SealedBytes<unknown>>();
    this.#byText.set(domain, known);
    known.set(text, kept);
    const { recordsMax = recordsMaxDefault, recordsMaxOf } = this.#init;
    evictOldest(known, recordsMaxOf?.[domain] ?? recordsMax);
    return kept;
  }

  /** Clears the cache every few minutes, so that outdated records do not accumulate. */
  sweep(nowMs: number): void {
    if (Math.abs(nowMs - this.#emptiedAtMs) < keptMs) return;
    this.#emptiedAtMs = nowMs;
    this.#byText.clear();
  }

  isSignedBy(body: object, signer: Did): boolean {
    return this.#signers.get(body) === signer;
  }

  rememberSigner(body: object, signer: Did): void {
    this.#signers.set(body, signer);
  }

  /** SHA-256 of a text, in hexadecimal. A memo that many peers share may remember it. */
  hashText(text: string, hash: Keys['hash']): string {
    return toHex(hash(utf8(text)));
  }

  /** Computes a record's key. A cache shared by many simulated peers may intern it. */
  keyOf<Body extends object>(body: Body, make: (body: Body) => string): string {
    return make(body);
  }

  get size(): number {
    let size = 0;
    for (const known of this.#byText.values()) size += known.size;
    return size;
  }
}

/** Plain JSON values only: no cycles. */
export function freezeDeep<T>(value: T): T {
  if (typeof value !== 'object' || value === null || Object.isFrozen(value)) return value;
  for (const inner of Object.values(value)) freezeDeep(inner);
  return Object.freeze(value);
}
