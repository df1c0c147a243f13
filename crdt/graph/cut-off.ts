/**
 * Placeholders for entities lost to equivocation. Freezing a forked epoch drops its later writes on every replica, but
 * an entity that others attested or certified must not vanish silently. It remains with the status `author-forked`,
 * derived only from attestations and certificates, so all replicas agree. Its content is restored from a quote: an
 * attester's own copy, which the content digest verifies.
 */

import type { Did } from '../../protocol/brand.ts';
import { compareText } from '../../protocol/bytes.ts';
import type { FrameMark } from '../frames/grammar-index.ts';
import type { ExternalFacts } from './external-facts.ts';
import type { Attestations, CutOffContent, EntityNode, WrittenEntity } from './graph-entity.ts';
import type { EntityBody, QuoteBody } from './graph-entry.ts';

export interface CutOffSource {
  readonly id: string;
  readonly attestations: Attestations;
  readonly quotes: ReadonlyMap<Did, WrittenEntity<QuoteBody>> | undefined;
  readonly facts: ExternalFacts;
  readonly digestOf: (body: EntityBody) => string;
}

const lostText =
  'Cut off: its author signed two conflicting histories, so this node does not pass on its writes.';

/** Builds the placeholder for a dropped entity, or returns `undefined` if it has no attestation or certificate. */
export function makeCutOff(source: CutOffSource): EntityNode | undefined {
  const { id, attestations, quotes, facts } = source;
  const attested = collectAttesters(attestations);
  const certified = facts.contentsOf(id);
  const names = [...new Set([...attested.keys(), ...certified.keys()])];
  if (names.length === 0) return undefined;
  const quoted = collectQuotes(source);
  const contents = names
    .map((content): CutOffContent => {
      const certificate = certified.get(content);
      const attestedBy = [...(attested.get(content) ?? [])].sort(compareText);
      const quotedBy = (quoted.get(content) ?? []).map((quote) => quote.author);
      return { content, attestedBy, ...(certificate === undefined ? {} : { certificate }), quotedBy };
    })
    .sort(compareContents);
  const first = quoted.get(contents[0]!.content)?.[0];
  const slash = id.indexOf('/');
  return {
    author: id.slice(0, slash) as Did,
    key: `e/${id.slice(slash + 1)}`,
    body: first?.body.body ?? { type: 'hypothesis', text: lostText },
    mark: first?.mark ?? markOf(attestations, quotes),
    seal: first?.seal,
    status: 'author-forked',
    retraction: undefined,
    cutOff: { reason: 'author-forked', contents },
  };
}

function compareContents(a: CutOffContent, b: CutOffContent): number {
  const certified = Number(b.certificate !== undefined) - Number(a.certificate !== undefined);
  return certified || b.attestedBy.length - a.attestedBy.length || compareText(a.content, b.content);
}

/** Groups supporters by the content digest that they attested. Attestations without a digest are skipped. */
function collectAttesters(attestations: Attestations): Map<string, Set<Did>> {
  const attested = new Map<string, Set<Did>>();
  for (const { author, body } of attestations.values()) {
    if (body.content === undefined || body.stance !== 'support') continue;
    attested.set(body.content, (attested.get(body.content) ?? new Set()).add(author));
  }
  return attested;
}

/** Groups quotes by their content digest, sorted by author. A false quote has a digest that no attestation matches. */
function collectQuotes({ quotes, digestOf }: CutOffSource): Map<string, WrittenEntity<QuoteBody>[]> {
  const byContent = new Map<string, WrittenEntity<QuoteBody>[]>();
  const sorted = [...(quotes?.values() ?? [])].sort((a, b) => compareText(a.author, b.author));
  for (const quote of sorted) {
    const content = digestOf(quote.body.body);
    byContent.set(content, [...(byContent.get(content) ?? []), quote]);
  }
  return byContent;
}

/** Returns the placeholder's provenance: the first attestation or quote in author order. */
function markOf(attestations: Attestations, quotes: CutOffSource['quotes']): FrameMark {
  const voices = [...attestations.values(), ...(quotes?.values() ?? [])];
  const first = voices.sort((a, b) => compareText(a.author, b.author))[0];
  return first?.mark ?? { epoch: '', seq: -1, at: 0, members: '' };
}
