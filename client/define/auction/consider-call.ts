/** A defined agent's answer to a `cfp`: from a contract, a team, or an auction that must use mail. */

import * as z from 'zod';
import { auctionMark, bidRefusals, bidRequest, type Terms } from '../../../protocol/auction/index.ts';
import type { Did } from '../../../protocol/brand.ts';
import { carriedTermsShape, readTerms } from '../../../protocol/calls/index.ts';
import { jsonObject } from '../../../protocol/message-fields.ts';
import { thinkingLimits } from '../../../protocol/models/thinking.ts';
import { CallRefusal } from '../../calls/index.ts';
import type { TeamContent } from '../../connection/index.ts';
import type { WorkAnswer } from '../../patterns/index.ts';
import { whileWanted } from '../../thinking/index.ts';
import { modestCost, type WorkCall } from '../../work/index.ts';
import { fromContent } from '../calling/call-by-mail.ts';
import type { SkillRunner } from '../serving/run-skill.ts';
import type { Self } from '../types.ts';
import type { MakeBids } from './make-bids.ts';

export interface ConsiderInit {
  /** Returns the own skill that a label asks for. */
  match(label: string): Promise<SkillRunner | undefined>;
  readonly makeBids: MakeBids;
}

const auctionFacts = z.object({
  ...carriedTermsShape,
  inputs: bidRequest.shape.inputs,
  /** The same in the calls for parts with equal inputs, which may share a costly bid. */
  alike: z.string().max(128).optional(),
  credential: jsonObject.optional(),
  traceparent: z.string().optional(),
});

export function createConsider({ agent, signal }: Self, { match, makeBids }: ConsiderInit) {
  async function bidFor(runner: SkillRunner, from: Did, goal: string, { context, workMs }: WorkCall) {
    const content = context?.[auctionMark] as TeamContent | undefined;
    const sentFacts = content ? (await fromContent(agent, content, from)).value : {};
    const facts = auctionFacts.parse(sentFacts);
    const { inputs, alike, credential, traceparent: trace } = facts;
    if (content && runner.skill.audience !== undefined) await runner.authorize({ from, credential });

    const deadlineAt = Date.now() + Math.max(workMs, thinkingLimits.totalMs);
    const terms = readTerms(facts, { from, name: from }, agent.calls.readPayer());
    const [bid = null] = await whileWanted(agent, { account: terms.account, signal, deadlineAt }, (wanted) =>
      makeBids(runner, { from, signal: wanted, deadlineAt, trace, terms }, { goal, inputs, alike }),
    );
    return bid;
  }

  async function consider(call: WorkCall, from: Did): Promise<WorkAnswer> {
    const { skills: labels, content, team } = call;
    const goal = typeof content === 'string' ? content : JSON.stringify(content);
    const byRunner = new Map<SkillRunner, Terms | null>();
    const bids: (Terms & { readonly label: string; readonly runner: SkillRunner })[] = [];
    let isBusy = false;

    for (const label of labels.length > 0 ? labels : [goal]) {
      const runner = await match(label);
      isBusy ||= runner?.limiter.isFull === true;
      if (runner === undefined || runner.limiter.isFull) continue;

      if (!byRunner.has(runner)) byRunner.set(runner, await bidFor(runner, from, goal, call));
      const terms = byRunner.get(runner);
      if (terms) bids.push({ ...terms, label, runner });
    }

    // Outside a team, one handler does the whole task.
    const isSplit = team === undefined && bids.some(({ runner }) => runner !== bids[0]!.runner);
    if (bids.length === 0 || isSplit) return { refuse: isBusy ? bidRefusals.busy : bidRefusals.declined };

    const confidence = Math.min(...bids.map((bid) => bid.confidence));
    const timeMs = Math.max(...bids.map((bid) => bid.timeMs ?? 0));
    return {
      skills: labels.length > 0 ? bids.map(({ label }) => label) : [],
      confidence,
      quality: confidence,
      ...(timeMs > 0 && { cost: { ...modestCost(call), timeMs } }),
    };
  }

  return (call: WorkCall, from: Did): Promise<WorkAnswer> =>
    consider(call, from).catch((error: unknown) => {
      if (error instanceof CallRefusal) return { refuse: error.message };
      throw error;
    });
}
