/** The end of a trial: whether its agents should vote, or the best one should answer alone. */
import type { EvalCase } from '../../apps/scores/index.ts';
import {
  groupAnswers,
  identifyTask,
  judgeVote,
  sortLabels,
  type VoteVerdict,
} from '../../protocol/selection/index.ts';
import type { AgentScore } from './try-agents.ts';

export interface TriedCase {
  readonly evalCase: EvalCase;
  readonly scores: readonly AgentScore[];
}

/** Returns `undefined` for too few cases or LLM agents. An agent that missed half of the cases is left out. */
export function judgeTrialVote(tried: readonly TriedCase[]): VoteVerdict | undefined {
  const replies = tried.flatMap(({ scores }) => scores.filter(({ reply }) => reply !== undefined));
  const members = [...Map.groupBy(replies, ({ name }) => name)]
    .filter(([, own]) => 2 * own.length > tried.length)
    .map(([name, own]) => ({ name, price: own[0]!.price ?? 0 }));
  const tasks = new Set(tried.map(({ evalCase: { ask, options } }) => identifyTask({ text: ask, options })));
  const options = tried[0]?.evalCase.options;
  const labels = tasks.size === 1 && options ? sortLabels(options) : undefined;
  const judged = tried.map(({ evalCase, scores }) => {
    const own = members.map(({ name }) => scores.find((score) => score.name === name));
    const groups = groupAnswers(
      { text: evalCase.ask, options: evalCase.options },
      own,
      (score) => score?.reply ?? '',
    );
    const answers = own.map((score) => {
      const at = groups.findIndex((group) => group.replies.includes(score));
      return at < 0 ? -1 : (labels?.indexOf(groups[at]!.label) ?? at);
    });
    return {
      weight: 1,
      answers,
      scores: own.map((score) => score?.score ?? null),
      ...(labels && { labelCount: labels.length }),
    };
  });
  return judgeVote(members, judged);
}
