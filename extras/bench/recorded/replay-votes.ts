/** A trial and then `--vote auto` on a recorded task, with the node's evidence and rules but without jobs. */
import { wilsonInterval } from '../../../analysis/intervals.ts';
import { meanOf } from '../../../analysis/statistics.ts';
import { scoreReply } from '../../../cli/eval/try-agents.ts';
import { GradeBook } from '../../../discovery/learning/grade-book.ts';
import {
  chooseAgents,
  groupAnswers,
  identifyTask,
  sortLabels,
  tallyReplies,
} from '../../../protocol/selection/index.ts';
import type { RecordedItem, RecordedTask } from './read-tasks.ts';

const binCount = 10;
/** A label's calibration is judged once it has won this often. */
const winsMin = 10;

/** Shares are in per cent. The best member is the one that turns out best on `asked`. */
export function replayVotes(
  { models }: RecordedTask,
  known: readonly RecordedItem[],
  asked: readonly RecordedItem[],
) {
  const questionOf = ({ one }: RecordedItem) => ({ text: one.ask, options: one.options });
  const { options } = known[0]!.one;
  const task = identifyTask(questionOf(known[0]!));
  const book = new GradeBook();
  for (const [at, item] of known.entries()) {
    const groups = groupAnswers(questionOf(item), [...models.keys()], (model) => item.replies[model]!);
    const members = models.map((agent, model) => {
      const answer = groups.findIndex(({ replies }) => replies.includes(model));
      const label = options && answer >= 0 && { label: sortLabels(options).indexOf(groups[answer]!.label) };
      return {
        agent,
        skills: [],
        edition: 'recorded',
        answer,
        ...label,
        score: scoreReply(item.one, item.replies[model]!),
      };
    });
    const job = {
      source: 'known',
      at,
      rater: '',
      node: '',
      topic: () => undefined,
      subject: undefined,
      task,
    } as const;
    book.add(job, { members, score: 0, source: 'known' });
  }
  const evidence = book.assess(
    models.map((id) => ({ id })),
    undefined,
    known.length,
    { task, labelCount: options?.length },
  );
  const bids = models.map((name) => ({ name, match: 0, price: 0, load: 0, reads: 0 }));
  const { order, voting } = chooseAgents({ request: '', bids, vote: 'auto', ...evidence });
  const results = asked.map((item) => {
    const replies: (string | undefined)[] = order.map(() => undefined);
    let tally = tallyReplies(voting!, questionOf(item), replies);
    for (; tally.next.length > 0; tally = tallyReplies(voting!, questionOf(item), replies))
      for (const place of tally.next) replies[place] = item.replies[order[place]!];
    const { label, voters = [0] } = tally.answers[0] ?? {};
    const calls = replies.filter((reply) => reply !== undefined).length;
    return { right: Number(item.isRight(order[voters[0]!]!)), confidence: tally.confidence, label, calls };
  });
  const right = 100 * meanOf(results.map((one) => one.right));
  const bestMember =
    100 * Math.max(...models.map((_, model) => meanOf(asked.map((item) => Number(item.isRight(model))))));
  const rated = results.filter(({ confidence }) => confidence !== undefined);
  const gapOf = (some: typeof results) => meanOf(some.map((one) => one.confidence! - one.right));
  const bins = Map.groupBy(rated, ({ confidence }) => Math.floor(confidence! * binCount));
  const byLabel = options ? [...Map.groupBy(rated, ({ label }) => label).values()] : [];
  const excesses = byLabel
    .filter((own) => own.length >= winsMin)
    .map((own) => {
      const { low, high } = wilsonInterval(meanOf(own.map((one) => one.right)), own.length);
      const confidence = meanOf(own.map((one) => one.confidence!));
      return Math.max(low - confidence, confidence - high);
    });
  return {
    ...{ right, bestMember, gain: right - bestMember, calls: meanOf(results.map(({ calls }) => calls)) },
    withConfidence: (100 * rated.length) / results.length,
    calibrationError: [...bins.values()].reduce(
      (sum, own) => sum + (Math.abs(gapOf(own)) * own.length) / rated.length,
      0,
    ),
    /** How far a label's mean confidence lies outside the 95 % interval of its accuracy. */
    labelExcess: Math.max(0, ...excesses),
  };
}
