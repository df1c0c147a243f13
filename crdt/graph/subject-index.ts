/**
 * An index of entities by subject and predicate. It maps a hash of the pair to entity ids and compares the actual
 * strings on lookup, so a collision costs only a comparison. The keys are not stored, since they would take more memory
 * than the table.
 */
import { compareText } from '../../protocol/bytes.ts';
import type { EntityBody } from './graph-entry.ts';

type Said = Pick<EntityBody, 'subject' | 'predicate'>;

export class SubjectIndex {
  private readonly bodyOf: (id: string) => Said | undefined;
  /** Stores a bare id for the common case of a single entity, and a set otherwise. */
  private readonly ids = new Map<number, string | Set<string>>();

  constructor(bodyOf: (id: string) => Said | undefined) {
    this.bodyOf = bodyOf;
  }

  /** Adds an entity. Returns whether others with the same subject and predicate may exist. */
  add(id: string, { subject, predicate }: Said): boolean {
    if (subject === undefined || predicate === undefined) return false;
    const place = placeOf(subject, predicate);
    const known = this.ids.get(place);
    if (known === undefined || known === id) {
      this.ids.set(place, id);
      return false;
    }
    if (typeof known === 'string') this.ids.set(place, new Set([known, id]));
    else known.add(id);
    return true;
  }

  remove(id: string, { subject, predicate }: Said): void {
    if (subject === undefined || predicate === undefined) return;
    const place = placeOf(subject, predicate);
    const known = this.ids.get(place);
    if (known === id) this.ids.delete(place);
    if (!(known instanceof Set)) return;
    known.delete(id);
    if (known.size === 0) this.ids.delete(place);
  }

  find(subject: string, predicate: string): readonly string[] {
    const known = this.ids.get(placeOf(subject, predicate));
    if (known === undefined) return [];
    const is = (id: string) => {
      const body = this.bodyOf(id);
      return body?.subject === subject && body.predicate === predicate;
    };
    if (typeof known === 'string') return is(known) ? [known] : [];
    return [...known].filter(is);
  }

  /** Returns the sorted, distinct pairs that several entities share. Hash collisions may add a few false positives. */
  shared(): readonly (readonly [subject: string, predicate: string])[] {
    const pairs = new Map<string, readonly [string, string]>();
    for (const known of this.ids.values()) {
      if (typeof known === 'string' || known.size < 2) continue;
      for (const id of known) {
        const { subject = '', predicate = '' } = this.bodyOf(id) ?? {};
        pairs.set(`${subject}\u0000${predicate}`, [subject, predicate]);
      }
    }
    return [...pairs].sort(([a], [b]) => compareText(a, b)).map(([, pair]) => pair);
  }
}

/** Returns a 30-bit hash, which V8 stores as an unboxed integer. @see Fowler, Noll, Vo, hash FNV-1a */
function placeOf(subject: string, predicate: string): number {
  let mix = 0x811c9dc5;
  for (let i = 0; i < subject.length; i++) mix = Math.imul(mix ^ subject.charCodeAt(i), 0x01000193);
  mix = Math.imul(mix ^ 0xffff, 0x01000193);
  for (let i = 0; i < predicate.length; i++) mix = Math.imul(mix ^ predicate.charCodeAt(i), 0x01000193);
  return (mix ^ (mix >>> 15)) & 0x3fffffff;
}
