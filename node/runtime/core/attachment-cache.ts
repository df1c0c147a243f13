/**
 * Cache of verified attachment records. The same record arrives with every batch and from many neighbours, so its
 * schema and signature are checked once and all copies share one object. Expiry and mesh id are checked on every use.
 */

import { oldestKey } from '../../../protocol/collections/bounded.ts';
import type { Attachment } from '../../../protocol/records.ts';

/** Cache capacity; the oldest entry is evicted first. Heuristic: twice the agent count of a gossip-indexed mesh. */
const attachmentsMaxDefault = 20_000;

export class AttachmentCache {
  readonly #bySignature = new Map<string, Attachment>();
  readonly #attachmentsMax: number;

  constructor(attachmentsMax = attachmentsMaxDefault) {
    this.#attachmentsMax = attachmentsMax;
  }

  /**
   * Returns the cached record that equals this JSON value in every field. Comparing only signatures would accept a
   * forged record that copies a valid signature. Never throws.
   */
  recall(value: unknown): Attachment | undefined {
    if (typeof value !== 'object' || value === null) return undefined;
    const { sig } = value as { sig?: unknown };
    const known = typeof sig === 'string' ? this.#bySignature.get(sig) : undefined;
    return known !== undefined && isSame(known, value) ? known : undefined;
  }

  /** Caches and freezes a record whose schema and signature were verified. */
  keep(attachment: Attachment): void {
    Object.freeze(attachment.scopes);
    this.#bySignature.set(attachment.sig, Object.freeze(attachment));
    if (this.#bySignature.size > this.#attachmentsMax) {
      this.#bySignature.delete(oldestKey(this.#bySignature));
    }
  }

  /** Serializes a record to JSON. A cache shared by many simulated peers may memoize the result. */
  textOf(attachment: Attachment): string {
    return JSON.stringify(attachment);
  }
}

/** A shallow comparison is enough, because `scopes` is the only nested field. */
function isSame(known: Attachment, value: object): boolean {
  if (known === value) return true;
  const names = Object.keys(known) as (keyof Attachment)[];
  const other = value as Record<string, unknown>;
  return (
    names.length === Object.keys(other).length &&
    names.every((name) =>
      name === 'scopes' ? isSameList(known.scopes, other.scopes) : known[name] === other[name],
    )
  );
}

function isSameList(known: readonly unknown[], other: unknown): boolean {
  return (
    Array.isArray(other) && other.length === known.length && known.every((byte, at) => byte === other[at])
  );
}
