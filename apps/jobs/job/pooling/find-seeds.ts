/** Passages as clues: those that the question found, and those that an earlier job's finding adds. */
import type { PooledFact, TeamBrief } from '../../../../protocol/job/messages.ts';
import { isPrivateJob } from '../../../../protocol/privacy/index.ts';
import { type ClueComponents, type Holder, type Seed, scoreMin } from './follow-clues.ts';
import { listFurtherNames, type Terms } from './match-clue.ts';

const [foundMax, recalledMax] = [2, 3];

/** Returns the passages that share a name with a holder's note. Other words are ignored, because they would match most notes. */
export async function findSeeds<One extends Holder>(
  brief: TeamBrief,
  question: Terms,
  { holders, match }: Pick<ClueComponents<One>, 'holders' | 'match'>,
): Promise<readonly Seed<One>[]> {
  // In a private job, a private passage may have led to an open one.
  if (isPrivateJob({ team: brief }) || holders.length === 0) return [];
  const passages: readonly PooledFact[] = [
    ...(brief.passages ?? []).filter(({ isAside }) => !isAside).slice(0, foundMax),
    ...(brief.research?.passages ?? []).filter(({ isRecalled }) => isRecalled).slice(0, recalledMax),
  ];
  const named = passages
    .map((fact) => ({ fact, clue: { ...fact, text: listFurtherNames(fact.text, question).join(', ') } }))
    .filter(({ clue }) => clue.text !== '');
  if (named.length === 0) return [];
  const clues = named.map(({ clue }) => clue);
  const scores = await Promise.all(holders.map((holder) => match(holder, clues, [])));
  return named
    .map(({ fact }, at) => ({
      fact,
      scores: new Map(holders.map((one, own) => [one, scores[own]![at] ?? 0])),
    }))
    .filter(({ scores: own }) => own.values().some((score) => score >= scoreMin));
}
