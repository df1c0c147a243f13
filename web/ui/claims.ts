/** Claim widgets that the knowledge graph view and the job view share. */
import { useMemo } from 'preact/hooks';
import type { Known } from '../../client/graph/index.ts';
import type { ShownAgents } from '../../server/web-api/browser/api-types.ts';
import type { MemoryLookAsked } from '../../server/web-api/memory.ts';
import { inPercent, shortly } from './parts/format.ts';
import { usePolled } from './parts/node-calls.ts';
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

/** Polls the knowledge graph. Pass `false` to skip the request. */
export function useMemory<Item>(asked: MemoryLookAsked | false, everyMs = 4_000) {
  return usePolled<readonly Item[]>(asked ? 'page/memory' : undefined, everyMs, asked || undefined);
}

export function useClaims(space: string, ids: readonly string[]): readonly Known[] {
  return (
    useMemory<Known>(ids.length > 0 && { what: 'graph', filter: { space, ids: ids.slice(0, 100) } }).value ??
    []
  );
}

export function useNames(mayList = true): NameOf {
  const { value } = usePolled<ShownAgents>(mayList ? 'page/agents' : undefined, 30_000);
  const names = useMemo(() => new Map(value?.agents.map(({ did, name }) => [did, name])), [value]);
  return (did) => names.get(did) ?? `…${did.slice(-8)}`;
}

export function drawClaim(
  space: string,
  { id, body, status, author, attestations, score }: Known,
  nameOf: NameOf,
) {
  const by = (stance: string, word: string) => {
    const names = attestations.filter((one) => one.stance === stance).map((one) => nameOf(one.author));
    return names.length > 0 && `${word} by ${shortly(names.join(', '), 80)}`;
  };
  const facts = [
    !['fact', 'hypothesis'].includes(body.type) && body.type,
    `by ${nameOf(author)}`,
    by('support', 'supported'),
    by('dispute', 'disputed'),
    score !== undefined && `match ${inPercent(score)}`,
  ];
  return [
    pageLink(claimPlace(space, id), shortly(body.text, 240)),
    div('row', statusBadge(status), small(facts.filter(Boolean).join(' · '))),
  ];
}
