/**
 * Forms a coalition: collects and weighs the bids, and passes the candidates to `run-coalition.ts`.
 * @see Shehory and Kraus, Methods for task allocation via agent coalition formation, 1998
 */

import { askerBucket, teamSkillsMax } from '../../../protocol/coalition/index.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { readPrivateOwners } from '../../../protocol/privacy/index.ts';
import type { Agent } from '../../connection/index.ts';
import { type AgentStore, findTravel, readHealth } from '../../connection/index.ts';
import { WorkReporter } from '../../work/index.ts';
import { kindOfSkill, readPromisedMs, weighHealth } from '../bidder-health.ts';
import {
  gatherBids,
  Ratings,
  spreadItems,
  type TeamCall,
  TeamExperience,
  toCandidate,
} from './coalition-call.ts';
import type { Coalition, CoalitionInit } from './coalition-types.ts';
import { hirePlain } from './hired-seat.ts';
import { runCoalition } from './run-coalition.ts';
import { callBucket, type SavedCall, toCall } from './saved-coalition.ts';

/**
 * Calls for bids, chooses a team and starts it. Resolves once the team is invited; `ended` gives the outcome, which is
 * `void` if no team was found.
 * @throws AmpError AMP-1811 for an invalid list of skills.
 */
export async function formCoalition(agent: Agent, init: CoalitionInit): Promise<Coalition> {
  const skills = init.skills.map((one) => (typeof one === 'string' ? one : one.skill));
  if (skills.length > teamSkillsMax)
    throw new AmpError(
      'AMP-1811',
      `A coalition has at most ${teamSkillsMax} parts or skills, not ${skills.length}.`,
    );
  const ratings = await Ratings.ask(agent, skills, init.to);
  const called = init.to ?? ratings.agents();
  const travelMs = (await findTravel(agent, called))(called);
  const call = toCall(init, travelMs);
  const asked: TeamCall = {
    coalition: call.coalition,
    goal: call.goal,
    content: init.content,
    skills,
    budget: call.budget,
    sizeMax: call.sizeMax,
    minConfidence: init.minConfidence ?? 0,
    to: init.to,
    bidMs: init.bidMs ?? 2_000,
    travelMs,
    leaseMs: call.leaseMs,
    endsAt: call.endsAt,
    bonusOf: init.bonusOf,
  };
  const reporter = createReporter(agent, call);
  reporter.open(call.goal);
  const { bids, missing } = await gatherBids(agent, asked, ratings, ({ from }) =>
    init.onEvent?.({ kind: 'bid', from }),
  );
  const bidders = bids.map(({ from }) => from);
  const [experience, health] = await Promise.all([
    TeamExperience.ask(agent, call.goal, bidders, skills),
    readHealth(agent, skills.map(kindOfSkill)),
  ]);
  const offered = bids.flatMap((bid) => toCandidate(bid, asked, ratings, experience) ?? []);
  const { weighed: all, excused } = weighHealth(offered, health, {
    isJudged: init.judge !== undefined,
    isPriced: call.budget.moneyMicros !== undefined,
  });
  const confidences = new Map(
    bids.map((bid) => [bid.from, Math.max(bid.offer.confidence, ...(bid.confidences?.values() ?? []))]),
  );
  reporter.closeBidding(
    all.map(({ agent: did, qualities, reputation }) => ({
      agent: did,
      confidence: confidences.get(did)!,
      reputation,
      scores: qualities,
      handicap: excused.has(did) ? undefined : health.get(did)?.reason,
    })),
    missing.map((one) => one.agent),
  );
  const plainBidders = new Set(bids.flatMap(({ from, isPlain }) => (isPlain ? from : [])));
  const plain = hirePlain(
    agent.did,
    all.filter((one) => plainBidders.has(one.agent)),
    call.budget,
  );
  const weighed = all.filter((one) => !plainBidders.has(one.agent));
  const allowedMs = call.endsAt - Date.now() - asked.bidMs;
  const promisedMs = Object.fromEntries(
    all.map(({ agent: did, cost }) => [
      did,
      readPromisedMs(cost.timeMs, allowedMs) || (excused.has(did) ? call.itemMs : 0),
    ]),
  );
  const able = plain === undefined ? weighed : [...weighed, plain.candidate];
  const candidates = init.isSpread === true ? spreadItems(able, skills) : able;
  const running = runCoalition(agent, { ...call, hired: plain?.hired, promisedMs }, init, {
    ratings,
    reporter,
    form: formCoalition,
    candidates,
  });
  running.step({ type: 'form-team', atMs: Date.now(), candidates });
  return { ...running.coalition, missing };
}

export type ResumeInit = Pick<CoalitionInit, 'judge' | 'onEvent'> & { readonly store: AgentStore };

/** After a restart: take up every coalition of this store that has not ended. */
export async function resumeCoalitions(agent: Agent, init: ResumeInit): Promise<readonly Coalition[]> {
  const resumed: Coalition[] = [];
  for (const key of init.store.keys(callBucket)) {
    const call = JSON.parse(init.store.load(callBucket, key)!) as SavedCall;
    const saved = init.store.load(askerBucket, key);
    // The process exited during bidding, before any agent was invited, so drop the call.
    if (saved === undefined) {
      init.store.save(callBucket, key, null);
      continue;
    }
    const ratings = await Ratings.ask(
      agent,
      call.items.map((item) => item.skill),
    );
    const reporter = createReporter(agent, call);
    const running = runCoalition(agent, call, init, { ratings, reporter, form: formCoalition, saved });
    running.step({ type: 'recovered', atMs: Date.now() });
    resumed.push(running.coalition);
  }
  return resumed;
}

function createReporter(agent: Agent, { coalition, policy }: SavedCall): WorkReporter {
  return new WorkReporter(agent, coalition, readPrivateOwners(policy).length > 0);
}
