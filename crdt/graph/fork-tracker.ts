/** Tracks equivocating authors, the quotes of their entities, and attested entities that a fork is about to drop. */

import type { Did } from '../../protocol/brand.ts';
import { compareText } from '../../protocol/bytes.ts';
import type { EntryChange } from '../replica/replica-types.ts';
import { stubOf } from '../texts/seal.ts';
import { makeCutOff } from './cut-off.ts';
import type { ExternalFacts } from './external-facts.ts';
import type { Attestations, EntityNode, WrittenEntity } from './graph-entity.ts';
import { type EntityBody, type QuoteBody, readQuote } from './graph-entry.ts';

/** An attested or certified entity that a fork is dropping. The entity's attesters can preserve it with `quoteEdit`. */
export interface Quotable {
  readonly entity: string;
  readonly body: EntityBody;
  readonly attesters: readonly Did[];
  /** The id of the entity's certificate, if the entity has a certificate. */
  readonly certificate: string | undefined;
}

export class ForkTracker {
  private readonly world: ExternalFacts;
  private readonly digestOf: (body: EntityBody) => string;
  private readonly forked = new Set<Did>();
  /** Quotes by entity, then by quoting author. */
  private readonly quotes = new Map<string, Map<Did, WrittenEntity<QuoteBody>>>();
  private readonly targets = new Map<string, string>();
  private quotable: Quotable[] = [];

  constructor(world: ExternalFacts, digestOf: (body: EntityBody) => string) {
    this.world = world;
    this.digestOf = digestOf;
  }

  has(author: Did): boolean {
    return this.forked.has(author);
  }

  /** False when the author was known to have forked. */
  add(author: Did): boolean {
    if (this.forked.has(author)) return false;
    this.forked.add(author);
    return true;
  }

  /** Returns the ids of the entities that have a quote. */
  quoted(): Iterable<string> {
    return this.quotes.keys();
  }

  /** Records an added, changed or deleted quote, and returns the affected entities. */
  recordQuote({ author, key, value, mark, seal }: EntryChange): string[] {
    const place = `${author}/${key}`;
    const touched: string[] = [];
    const old = this.targets.get(place);
    if (old !== undefined) {
      this.quotes.get(old)?.delete(author);
      if (this.quotes.get(old)?.size === 0) this.quotes.delete(old);
      this.targets.delete(place);
      touched.push(old);
    }
    const body = readQuote(value);
    // The key names the target, so that one author has one quote of each entity.
    if (body === undefined || key !== `q/${body.target}`) return touched;
    const known = this.quotes.get(body.target) ?? new Map<Did, WrittenEntity<QuoteBody>>();
    this.quotes.set(body.target, known.set(author, { author, key, body, mark, seal }));
    this.targets.set(place, body.target);
    return [...touched, body.target];
  }

  /**
   * Called when a forked author's entity changes from `old`. Queues the old content for quoting if others rely on it.
   */
  offer(id: string, old: EntityNode, now: EntityBody | undefined, attestations: Attestations): undefined {
    const content = this.digestOf(old.body);
    if (now !== undefined && this.digestOf(now) === content) return;
    const attesters = [...attestations.values()]
      .filter(({ body }) => body.stance === 'support' && body.content === content)
      .map(({ author }) => author)
      .filter((author) => this.quotes.get(id)?.has(author) !== true)
      .sort(compareText);
    const certificate = this.world.isCertified(id) ? this.world.certificateOf(id, content) : undefined;
    if (attesters.length === 0 && certificate === undefined) return;

    // A quote of an erasable claim must not copy its text into the log.
    const body = old.seal === undefined ? old.body : stubOf(old.body, old.seal);
    this.quotable.push({ entity: id, body, attesters, certificate });
  }

  /** Returns and clears the queue of entities to quote. */
  drainQuotable(): readonly Quotable[] {
    const { quotable } = this;
    if (quotable.length > 0) this.quotable = [];
    return quotable;
  }

  /** Builds the placeholder for a forked author's missing entity; see `cut-off.ts`. */
  makeCutOff(id: string, attestations: Attestations): EntityNode | undefined {
    const author = id.slice(0, Math.max(0, id.indexOf('/'))) as Did;
    if (!this.forked.has(author)) return undefined;
    const { world, digestOf } = this;
    return makeCutOff({ id, attestations, quotes: this.quotes.get(id), facts: world, digestOf });
  }
}
