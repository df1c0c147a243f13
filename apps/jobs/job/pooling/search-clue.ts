/** Follows pooled facts into the sources. What a private source has on them makes the job private. */
import { factsMax, type PooledFact } from '../../../../protocol/job/messages.ts';
import { mergeOwners, type PrivateOwner } from '../../../../protocol/privacy/index.ts';
import type { Followed } from '../../../sources/follow/follow-sources.ts';
import type { Terms } from '../../../sources/follow/match-clue.ts';
import type { AskInit } from '../requester/ask-types.ts';
import type { Retrieved } from '../requester/choose-team.ts';
import { searchWords } from './search-words.ts';

export type PrivateFinds = Required<Pick<Retrieved, 'privateOwners' | 'privateScores'>>;

/** `known` are the words of the question, which the first search has used. */
export function createClueSearch(followed: Followed | undefined, { onProblem }: AskInit, known: Terms) {
  /** The private owners that share only answers, and have one. */
  const answering: (PrivateOwner & { readonly score: number })[] = [];

  async function searchAll({ sources, search }: Followed, facts: readonly PooledFact[], from: number) {
    const byWords = facts.map(async (fact, clue) => {
      if (clue < from || fact.holder === undefined || sources.isEmpty) return [];
      const found = await searchWords(sources, fact, known);
      answering.push(...found.answering);
      return found.passages.map((passage) => ({ ...passage, clue }));
    });
    const [exact, ...alike] = await Promise.all([
      search.step(facts, from, factsMax - facts.length),
      ...byWords,
    ]);
    const isCovered = (fact: PooledFact) =>
      exact.some(({ by, place }) => by === fact.by && place === fact.place);
    return [...exact, ...alike.flat().filter((record) => !isCovered(record))];
  }

  return {
    async search(facts: readonly PooledFact[], from: number): Promise<readonly PooledFact[]> {
      const found =
        followed && (await searchAll(followed, facts, from).catch((problem) => void onProblem?.(problem)));
      return found ?? [];
    },
    /** A private fact is never a clue for a holder. */
    isPrivate: (fact: PooledFact) => followed?.sources.isPrivate(fact) === true,
    readPrivateFinds(facts: readonly PooledFact[]): PrivateFinds | undefined {
      const added = facts.slice(followed?.facts.length);
      const privateOwners = mergeOwners([
        ...(followed?.sources.listPrivateOwners(added) ?? []),
        ...answering.map(({ agent, epoch }) => ({ agent, epoch })),
      ]);
      const privateScores = keepBest(answering.map(({ agent, score }) => [agent, score]));
      return privateOwners.length === 0 ? undefined : { privateOwners, privateScores };
    },
  };
}

const keepBest = (scores: readonly (readonly [string, number])[]) =>
  new Map(scores.toSorted(([, a], [, b]) => a - b));

export function withPrivateFinds(first: Retrieved, finds: PrivateFinds | undefined): Retrieved {
  if (finds === undefined) return first;
  return {
    ...first,
    privateOwners: mergeOwners([...(first.privateOwners ?? []), ...finds.privateOwners]),
    privateScores: keepBest([...(first.privateScores ?? []), ...finds.privateScores]),
  };
}
