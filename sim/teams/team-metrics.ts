/** The metrics of a team's run, and their learning curves. */
import { meanOf } from '../../analysis/statistics.ts';
import type { CaseResult, SeriesPoint } from '../scenario/model.ts';

export const teamMetrics = {
  accuracy: 'share of correct answers',
  tokens: 'tokens per question',
  calls: 'LLM calls per question',
  latencyMs: 'virtual time per question, ms',
  messages: 'messages delivered to agents, per question',
  busiestShare: 'share of all delivered messages that the busiest agent sent or received',
  cost: 'cost of the calls per question',
  answeredShare: 'share of questions that got an answer',
  liarShare: 'share of the work that went to lying agents',
  recall: 'share of up to eight agents for the subject whose bids reached the requester',
  agreementMs: 'time from a team’s first call to its answer, ms',
};

/** Values that only some questions have: a cached answer has no bids and no team. */
export interface JobFigures {
  readonly recall: number | undefined;
  readonly agreementMs: number | undefined;
}

const curveMetrics = ['accuracy', 'calls', 'cost', 'liarShare'];
const curvePointsMax = 10;
const windowMin = 5;

export function measureCases(
  cases: readonly CaseResult[],
  jobs: readonly JobFigures[] = [],
): Record<string, number> {
  const meanOrZero = (values: readonly number[]) => (values.length === 0 ? 0 : meanOf(values));
  const means = Object.keys(cases[0]!.metrics).map((name) => [
    name,
    meanOf(cases.map(({ metrics }) => metrics[name]!)),
  ]);
  return {
    ...Object.fromEntries(means),
    liarShare: meanOrZero(
      cases.flatMap(({ agents, liars }) => agents.map((agent) => Number(liars.includes(agent)))),
    ),
    recall: meanOrZero(jobs.flatMap(({ recall }) => recall ?? [])),
    agreementMs: meanOrZero(jobs.flatMap(({ agreementMs }) => agreementMs ?? [])),
  };
}

/** Each point is the mean over the questions since the previous point. Too few questions give no curve. */
export function listCurves(cases: readonly CaseResult[]): readonly SeriesPoint[] {
  const count = Math.min(curvePointsMax, Math.floor(cases.length / windowMin));
  const endOf = (point: number) => Math.round((point * cases.length) / count);
  return Array.from({ length: count < 2 ? 0 : count }, (_, point) => {
    const means = measureCases(cases.slice(endOf(point), endOf(point + 1)));
    return curveMetrics.map((metric) => ({ metric, at: endOf(point + 1), value: means[metric]! }));
  }).flat();
}
