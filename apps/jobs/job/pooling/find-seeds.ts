/** The first clues for the holders: what the sources gave, the passages of the search, and those of earlier findings. */
import type { PooledFact, TeamBrief } from '../../../../protocol/job/messages.ts';
import { isPrivateJob } from '../../../../protocol/privacy/index.ts';
import type { Followed } from '../../../sources/follow/follow-sources.ts';
import { listFurtherNames, type Terms } from '../../../sources/follow/match-clue.ts';
import { type ClueComponents, type Holder, type Seed, scoreMin } from './follow-clues.ts';

const foundMax = 2;
const recalledMax = 3;

/**
 * Returns the facts of the brief, and then the passages that share a name with a holder's note. Other words are ignored,
 * because they would match most notes.
 */
export async function findSeeds<One extends Holder>(
  brief: TeamBrief,
  question: Terms,
  { holders, match }: Pick<ClueComponents<One>, 'holders' | 'match'>,
  followed: Followed | undefined,
): Promise<readonly Required<Seed<One>>[]> {
  const { facts = [] } = brief;
  const found = [
    ...(brief.passages ?? followed?.weakPassages ?? []).filter(({ isAside }) => !isAside).slice(0, foundMax),
    ...(brief.research?.passages ?? []).filter(({ isRecalled }) => isRecalled).slice(0, recalledMax),
  ];
  // In a private job, a private passage may have led to an open one.
  const passages = isPrivateJob({ team: brief })
    ? []
    : found.filter(({ text }) => !facts.some((fact) => fact.text === text));

  function toClue(fact: PooledFact): PooledFact {
    const names = fact.isRecord ? [] : listFurtherNames(fact.text, question);
    const clues = (followed?.search.listClues(fact) ?? [])
      .filter(({ kind }) => kind === 'identifier' || facts.includes(fact))
      .map(({ text }) => text);
    return { ...fact, text: fact.isAside ? '' : [...new Set([...names, ...clues])].join(', ') };
  }
  const all = [...facts, ...passages].map((fact) => ({ fact, clue: toClue(fact) }));
  const clues = all.map(({ clue }) => clue).filter(({ text }) => text !== '');
  const scores = await Promise.all(
    holders.map((holder) => (clues.length === 0 ? [] : match(holder, clues, []))),
  );

  return all
    .map(({ fact, clue }) => ({
      fact,
      scores: new Map(holders.map((holder, own) => [holder, scores[own]![clues.indexOf(clue)] ?? 0])),
    }))
    .filter((seed, at) => at < facts.length || isRecruiting(seed));
}

export const isRecruiting = <One>({ scores }: Required<Seed<One>>) =>
  scores.values().some((score) => score >= scoreMin);
