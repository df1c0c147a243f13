/** A real node whose LLM agents replay recorded replies. */

import type { ModelRequest } from '../../../apps/llm/agent/index.ts';
import type { EvalCase } from '../../../apps/scores/index.ts';
import { scoreReply } from '../../../apps/scores/index.ts';
import { startOwnNode } from '../../../cli/eval/own-node.ts';
import { tryAgents } from '../../../cli/eval/try-agents.ts';
import { labelUnits } from '../../../cli/labels/label-units.ts';
import { type AskInit, ask, composeAnswer, rateAnswer, reportTeam, serveModel } from '../../../client.ts';
import type { LearningRules } from '../../../node/runtime/reputation/index.ts';
import type { LabelledItem } from '../../../protocol/job/labels.ts';
import type { Selection } from '../../../protocol/selection/index.ts';
import type { Recording } from './read-recording.ts';

export interface RecordedMember {
  readonly name: string;
  /** The benchmark may change it, as a server does that loads other weights under the same name. */
  model: string;
  readonly price?: number;
}

export type RecordedMesh = Awaited<ReturnType<typeof startRecordedMesh>>;

/** Jobs that run at the same time, where their order does not matter. */
const jobsAtOnce = 4;
/** A busy machine must not cost a bid. The offer window closes as soon as all have bid. */
const patience = { isWatched: false, firstOfferMs: 60_000, offerWindowMs: 60_000 } as const;

export async function startRecordedMesh(
  recording: Recording,
  members: readonly RecordedMember[],
  rules?: LearningRules,
) {
  const node = await startOwnNode(rules);
  const spent = { calls: 0, cost: 0 };
  const agents: string[] = [];
  const stops: (() => void)[] = [];
  for (const member of members) {
    const { name, model, price = 0 } = member;
    async function call({ prompt, schema }: ModelRequest) {
      // A recording cannot plan or read other answers.
      if (schema !== undefined) {
        return { text: '{"plan": {"action": "answer"}, "choice": []}', tokenCount: 1 };
      }
      spent.calls += 1;
      spent.cost += price;
      return {
        text: recording.repliesOf(member.model)[numberOf(prompt)]!.trim() || 'No answer.',
        tokenCount: 1,
      };
    }
    const agent = await node.connect(name, 'Answers exam questions');
    agents.push(agent.did);
    const models = [{ name: model, call, price: { in: price, out: price } }];
    stops.push(
      serveModel(agent, { can: 'Answers exam questions', models, budget: { callsAtOnce: jobsAtOnce } }),
      agent.close,
    );
  }
  const asker = await node.connect('asker');

  return {
    spent,
    /** As `ampmesh trial --learn`. */
    learn: (cases: readonly EvalCase[]) =>
      runAll(cases, (evalCase) => tryAgents(asker, evalCase, { source: 'known' })),
    /** As `ampmesh ask`. The delivered text is scored. */
    async ask(evalCase: EvalCase, options: Partial<AskInit> = {}) {
      const result = await ask(asker, {
        query: evalCase.ask,
        ...patience,
        ...options,
      });
      const { leads, vote, bids } = reportTeam(result.view)!;
      const { body } = composeAnswer(result);
      const score = scoreReply(evalCase, body);
      return {
        score,
        lead: leads.at(-1),
        confidence: vote?.confidence ?? 0,
        seated: bids.map(({ name }) => name),
        rate: (source?: 'rating' | 'correction' | 'check', given = score) =>
          rateAnswer(asker, result, given, undefined, source),
      };
    },
    /** As `ampmesh ask --each line --vote auto`, with one question in each line. */
    async voteOnEach(cases: readonly EvalCase[]) {
      const units = cases.map(({ ask: text }, at) => ({ place: String(at), digest: '', text }));
      const items = new Map<string, LabelledItem>();
      await labelUnits(units, {
        connect: () => node.connect('asker'),
        request: { query: 'Answer the exam question.', vote: 'auto', each: 'line', ...patience },
        budget: undefined,
        signal: new AbortController().signal,
        onProblem: () => undefined,
        onDone(results) {
          for (const [{ place }, [item]] of results) items.set(place, item!);
        },
      });
      // A question that no voter has answered counts as wrong.
      return cases.map((example, at) => {
        const { result, confidence } = items.get(String(at)) ?? {};
        return { score: scoreReply(example, result ?? ''), confidence: confidence ?? 0 };
      });
    },
    /** The score of the agent that the node would choose to lead, without running the job. */
    async scoreChoice(evalCase: EvalCase): Promise<number> {
      const bids = members.map(({ name }) => ({ name, match: 0, price: 0, load: 0, reads: 0 }));
      const { explain } = await asker.query('experience', evalCase.ask.slice(0, 1_000).toWellFormed(), {
        agents,
        bids,
      });
      const { model } = members[(explain!.selection as Selection).order[0]!]!;
      return scoreReply(evalCase, recording.repliesOf(model)[numberOf(evalCase.ask)]!);
    },
    async stop() {
      for (const stop of [...stops, asker.close]) stop();
      await node.stop();
    },
  };
}

const numberOf = (text: string) => Number([...text.matchAll(/Question (\d+)\./g)].at(-1)![1]);

export async function runAll<Item, Result>(
  items: readonly Item[],
  run: (item: Item) => Promise<Result>,
): Promise<Result[]> {
  const results: Result[] = [];
  let next = 0;
  async function work(): Promise<void> {
    for (let at = next++; at < items.length; at = next++) results[at] = await run(items[at]!);
  }
  await Promise.all(Array.from({ length: jobsAtOnce }, work));
  return results;
}
