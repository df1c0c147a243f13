/** Claim widgets that the knowledge graph view and the job view share. */
import { useMemo } from 'preact/hooks';
import type { Known } from '../../client/graph/index.ts';
import type { ShownAgents } from '../../server/web-api/browser/api-types.ts';
import type { MemoryLookAsked } from '../../server/web-api/memory.ts';
import { inPercent, momentText, shortly } from './parts/format.ts';
import { type Pace, useNode } from './parts/node-data.ts';
import { badge, div, pageLink, small, type Tone } from './parts/tags.ts';

export type NameOf = (did: string) => string;

const tones: Readonly<Record<string, Tone>> = {
  fact: 'good',
  hypothesis: 'busy',
  disputed: 'warning',
  contested: 'warning',
  refuted: 'fault',
};

export const statusBadge = (status: string) => badge(tones[status] ?? 'plain', status);
export const claimPlace = (space: string, id: string) => `memory/${space}?claim=${encodeURIComponent(id)}`;

/** Reads the knowledge graph. Pass `false` to skip the request. */
export function useMemory<Item>(asked: MemoryLookAsked | false, pace: Pace = 'usual') {
  return useNode<readonly Item[]>(asked ? 'page/memory' : undefined, { pace, body: asked || undefined });
}

export function useClaims(space: string, ids: readonly string[]): readonly Known[] {
  return (
    useMemory<Known>(ids.length > 0 && { what: 'graph', filter: { space, ids: ids.slice(0, 100) } }).value ??
    []
  );
}

export function useNames(mayList = true): NameOf {
  const { value } = useNode<ShownAgents>(mayList ? 'page/agents' : undefined);
  const names = useMemo(() => new Map(value?.agents.map(({ did, name }) => [did, name])), [value]);
  return (did) => names.get(did) ?? `…${did.slice(-8)}`;
}

export function drawClaim(
  space: string,
  { id, body, status, author, attestations, score, at }: Known,
  nameOf: NameOf,
) {
  const by = (stance: string, word: string) => {
    const names = attestations
      .filter((attestation) => attestation.stance === stance)
      .map((attestation) => nameOf(attestation.author));
    return names.length > 0 && `${word} by ${shortly(names.join(', '), 80)}`;
  };
  const facts = [
    !['fact', 'hypothesis'].includes(body.type) && body.type,
    `by ${nameOf(author)}, ${momentText(at)}`,
    by('support', 'supported'),
    by('dispute', 'disputed'),
    score !== undefined && `match ${inPercent(score)}`,
  ];
  return [
    pageLink(claimPlace(space, id), shortly(body.text, 240)),
    div('row', statusBadge(status), small(facts.filter(Boolean).join(' · '))),
  ];
}
