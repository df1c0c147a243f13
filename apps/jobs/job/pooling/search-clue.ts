/** Follows a pooled fact into the shared folders. What a private folder has on it stays apart from the open facts. */
import type { Agent } from '../../../../client/connection/index.ts';
import type { Evidence, PooledFact, TeamBrief } from '../../../../protocol/job/messages.ts';
import { mergeOwners } from '../../../../protocol/privacy/index.ts';
import {
  listPrivateOwners,
  type Passage,
  searchDocuments,
  toEvidence,
} from '../../../documents/client/index.ts';
import type { AskInit } from '../requester/ask-types.ts';
import type { Retrieved } from '../requester/choose-team.ts';
import { listNewTerms, readNote, scoreNote, strongMatch, type Terms } from './match-clue.ts';

/** What open facts led to in private folders. It makes the job private, and is never a clue for a holder. */
export interface PrivateFinds extends Required<Pick<Retrieved, 'privateOwners' | 'privateScores'>> {
  /** Each with the text of the fact that led to it. */
  readonly linked: readonly { readonly passage: Evidence; readonly clue: string }[];
}

const privatePassagesMax = 8;

/** `known` are the words of the question, which the first search has used. */
export function createClueSearch(agent: Agent, init: AskInit, brief: TeamBrief, known: Terms) {
  let finds: PrivateFinds | undefined;
  const isNew = ({ text }: Pick<Evidence, 'text'>) =>
    ![...(brief.passages ?? []), ...(finds?.linked ?? []).map(({ passage }) => passage)].some(
      (one) => one.text === text,
    );

  /** Returns an open passage that shares a name with the fact, if there is one. */
  async function search({ text, holder }: PooledFact): Promise<PooledFact[]> {
    if (holder === undefined) return [];
    const scope = { among: init.only, signal: init.signal, limit: 10 };
    const result = await searchDocuments(agent, text.slice(0, 1_000).toWellFormed(), scope).catch(
      (problem: unknown) => void init.onProblem?.(problem),
    );
    if (result === undefined) return [];
    const terms = listNewTerms(text, known);
    const linked = result.passages.filter((one) => scoreNote(readNote(one.text), terms) >= strongMatch);
    const isPrivate = (one: Passage) =>
      one.isRestricted === true || listPrivateOwners({ ...result, answersOnly: [] }, [one]).length > 0;
    const [first] = linked.filter(isPrivate);
    // The search has followed that passage's names inside its own folder.
    const further = result.passages.filter(({ via }) =>
      via?.some(({ name, file }) => name === first?.name && file === first.file),
    );
    const used = [...new Set(first ? [first, ...further] : [])].filter(isNew);
    const owners = listPrivateOwners(result, used);
    if (owners.length > 0) {
      const scores = result.answersOnly.map(({ agent: did, score }) => [did, score] as const);
      finds = {
        linked: [
          ...(finds?.linked ?? []),
          ...used.map((one) => ({ passage: toEvidence(one), clue: text })),
        ].slice(0, privatePassagesMax),
        privateOwners: mergeOwners([...(finds?.privateOwners ?? []), ...owners]),
        privateScores: keepBest([...(finds?.privateScores ?? []), ...scores]),
      };
    }
    return linked
      .filter((one) => !isPrivate(one) && isNew(one))
      .slice(0, 1)
      .map(toEvidence);
  }

  return { search, readPrivateFinds: () => finds };
}

const keepBest = (scores: readonly (readonly [string, number])[]) =>
  new Map(scores.toSorted(([, a], [, b]) => a - b));

export function withPrivateFinds(first: Retrieved, finds: PrivateFinds | undefined): Retrieved {
  if (finds === undefined) return first;
  return {
    ...first,
    passages: [...first.passages, ...finds.linked.map(({ passage }) => passage)],
    privateOwners: mergeOwners([...(first.privateOwners ?? []), ...finds.privateOwners]),
    privateScores: keepBest([...(first.privateScores ?? []), ...finds.privateScores]),
  };
}
