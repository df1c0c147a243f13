/** The mesh beside its best member, in each task that has enough known answers. */
import type { Assessed, TeamHistory } from '../../../discovery/learning/index.ts';
import { judgeVote, type VoteVerdict } from '../../../protocol/selection/index.ts';

export type ProvedMember = Assessed & { readonly name: string; readonly price: number };

/** Each verdict plans five votes. */
const tasksMax = 4;

export function proveVotes(
  { grades }: TeamHistory,
  members: readonly ProvedMember[],
  nowMs: number,
): readonly VoteVerdict[] {
  return grades
    .listTasks()
    .slice(0, tasksMax)
    .flatMap(({ ids, ...task }) => {
      const own = members.filter(({ id }) => ids.includes(id));
      const judged = grades.assess(own, undefined, nowMs, task).listJudged([...own.keys()]);
      return (
        judgeVote(
          own,
          judged.filter(({ isForeign }) => !isForeign),
        ) ?? []
      );
    });
}
