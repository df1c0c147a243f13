/**
 * Forms and runs a coalition: collects bids, chooses a team with its own space and coordinator, accepts each result
 * once, and signs the outcome. This file performs the I/O for the requester state machine in `protocol/coalition/`.
 *
 * The requesting agent holds the state, so the team survives the loss of a node. With an {@link AgentStore} it also
 * survives a restart: state is written before the messages that depend on it, so nothing is accepted twice.
 * @see Shehory and Kraus, Methods for task allocation via agent coalition formation, 1998
 */

import type { Did, MessageId } from '../../protocol/brand.ts';
import { amountMax, mapAmount } from '../../protocol/budget/index.ts';
import { toBase64Url } from '../../protocol/bytes.ts';
import { signingBytes } from '../../protocol/canonical.ts';
import {
  type AskerEffect,
  type AskerInput,
  askerBucket,
  createAsker,
  type Invite,
  memberBucket,
  outcomeDomain,
  type TeamOutcome,
  teamSkillsMax,
  type UnsignedOutcome,
} from '../../protocol/coalition/index.ts';
import type { Result } from '../../protocol/contract-net/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { readPrivateOwners } from '../../protocol/privacy/index.ts';
import type { IncomingWork } from '../../protocol/work/index.ts';
import type { Agent } from '../connection/index.ts';
import {
  type AgentStore,
  createMemoryStore,
  findTravel,
  type OwnEffect,
  readHealth,
  runMachine,
  sleep,
} from '../connection/index.ts';
import { followSpace } from '../space/index.ts';
import { kindOfSkill, readPromisedMs, trackParts, weighHealth } from './bidder-health.ts';
import {
  gatherBids,
  Ratings,
  spreadItems,
  type TeamCall,
  TeamExperience,
  toCandidate,
} from './coalition-call.ts';
import type {
  Coalition,
  CoalitionEnd,
  CoalitionEvent,
  CoalitionInit,
  ItemResult,
  ItemVerdict,
} from './coalition-types.ts';
import { giveToWorkers, type Hired, hirePlain } from './hired-seat.ts';
import { callBucket, loadResults, resultBucket, type SavedCall, toCall } from './saved-coalition.ts';
import { openLedger, openSeatBudget } from './seat-budget.ts';
import { holdBackStandIns, listMissingAgents } from './stand-ins.ts';
import { type Seat, serveSeat } from './team-seat.ts';
import { watchMembers } from './watch-members.ts';
import { createMessenger, toInput } from './work-messenger.ts';
import { WorkReporter } from './work-reporter.ts';

/** How long to wait for the space to close: several event loop turns of a busy node. */
const closingMsMax = 2_000;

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
  const { bids, missing: silent } = await gatherBids(agent, asked, ratings, ({ from }) =>
    init.onEvent?.({ kind: 'bid', from }),
  );
  const missing = listMissingAgents(silent, init.standIns);
  const bidders = bids.map(({ from }) => from);
  const [experience, health] = await Promise.all([
    TeamExperience.ask(agent, call.goal, bidders),
    readHealth(agent, skills.map(kindOfSkill)),
  ]);
  const { candidates: offered, reserves } = holdBackStandIns(
    bids.flatMap((bid) => toCandidate(bid, asked, ratings, experience) ?? []),
    init.standIns,
  );
  const { weighed: all, excused } = weighHealth(offered, health, {
    isJudged: init.judge !== undefined,
    isPriced: call.budget.moneyMicros !== undefined,
  });
  const confidences = new Map(bids.map(({ from, offer }) => [from, offer.confidence]));
  reporter.closeBidding(
    all
      .filter((one) => !reserves.has(one.agent))
      .map(({ agent: did, qualities, reputation }) => ({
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
  const candidates = init.isSpread === true ? spreadItems(able, skills, reserves) : able;
  const running = runCoalition(agent, { ...call, hired: plain?.hired, promisedMs }, init, ratings, reporter);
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
    const running = runCoalition(agent, call, init, ratings, createReporter(agent, call), saved);
    running.step({ type: 'recovered', atMs: Date.now() });
    resumed.push(running.coalition);
  }
  return resumed;
}

function createReporter(agent: Agent, { coalition, policy }: SavedCall): WorkReporter {
  return new WorkReporter(agent, coalition, readPrivateOwners(policy).length > 0);
}

interface RunningCoalition {
  readonly coalition: Coalition;
  step(input: AskerInput): void;
}

function runCoalition(
  agent: Agent,
  call: SavedCall,
  init: Pick<CoalitionInit, 'judge' | 'onEvent' | 'onLiveness' | 'store'>,
  ratings: Ratings,
  reporter: WorkReporter,
  saved?: string,
): RunningCoalition {
  const { coalition } = call;
  const store = init.store ?? createMemoryStore();
  const promisedMsOf = (member: Did) => call.promisedMs?.[member];
  const track = trackParts(agent, {
    promisedMsOf,
    capabilityOf: (member, skill) => ratings.of(member, skill)?.capability,
  });
  function note(event: CoalitionEvent): void {
    track(event);
    init.onEvent?.(event);
  }
  const judge = init.judge ?? acceptAll;
  const voice = createMessenger(agent, { space: coalition, policy: call.policy, onOwn: receive });
  const space = followSpace(agent, coalition);
  /** For each item given to the requester's own seat: the plain agent that did it. */
  const doneBy = new Map<MessageId, Did>();
  const ownSeat = call.hired && openOwnSeat(call.hired);
  const results = loadResults(store, call);
  const ended = Promise.withResolvers<CoalitionEnd>();
  let roster: Invite | undefined;

  store.save(callBucket, coalition, JSON.stringify(call));
  const machine = createAsker({
    self: agent.did,
    mesh: agent.mesh,
    coalition,
    goal: call.goal,
    items: call.items,
    budget: call.budget,
    sizeMax: call.sizeMax,
    leaseMs: call.leaseMs,
    leaderlessMs: call.leaderlessMs,
    itemMs: call.itemMs,
    formingMs: call.formingMs,
    endsAt: call.endsAt,
    depth: call.depth,
    ...(saved === undefined ? {} : { saved }),
  });
  const granted = mapAmount((kind) => call.budget[kind] ?? amountMax);
  const account = openLedger(store, coalition, granted).step;
  const shell = runMachine({ step: stepAndNote }, perform, store);
  const { step } = shell;
  const verdicts = new Map<Did, string>();
  const watched = watchMembers(agent, (event) => {
    verdicts.set(event.agent, event.verdict);
    init.onLiveness?.(event);
    if (call.replaceWhen !== undefined && (event.verdict === call.replaceWhen || event.verdict === 'lost'))
      step({ type: 'member-silent', atMs: Date.now(), agent: event.agent });
  });

  function perform(effect: OwnEffect<AskerEffect>, cause: AskerInput): void {
    switch (effect.type) {
      case 'open-grant': {
        for (const worker of workersOf(effect.grant)) reporter.invite(worker);
        note({ kind: 'invited', agent: effect.grant, grant: effect.amount });
        return void account({
          type: 'open-grant',
          atMs: Date.now(),
          grant: effect.grant,
          amount: effect.amount,
        });
      }
      case 'settle-grant': {
        const { grant, spent } = effect;
        return void account({ type: 'settle-grant', atMs: Date.now(), grant, spent });
      }
      case 'open-space':
        // A team that consists of the requester alone has no space.
        if (effect.members.every((did) => did === agent.did)) return;
        return void space.post({ type: 'broadcast', query: call.goal }).catch(() => undefined);
      case 'send-invite':
        if (call.replaceWhen ?? init.onLiveness) watched.add(effect.to);
        seeRoster(effect.body);
        return voice.perform(effect);
      case 'send-review':
        // A repeated review, sent in reply to a repeated result, must not count as a second acceptance.
        if (effect.isRepeat !== true) seeReview(effect.body);
        return voice.perform(effect);
      case 'judge-item':
        return void judgeItem(effect.from, effect.body);
      case 'dissolve-team':
        return void dissolve(effect);
      case 'ignored':
        if ('from' in cause && cause.from !== agent.did)
          note({ kind: 'ignored', from: cause.from, type: cause.type, reason: effect.reason });
    }
  }

  function seeRoster(next: Invite): void {
    const known = roster;
    roster = next;
    const before = new Set(known?.members.map((member) => member.agent));
    const after = new Set(next.members.map((member) => member.agent));
    for (const did of after) if (!before.has(did)) note({ kind: 'joined', agent: did });
    for (const did of before) if (!after.has(did)) note({ kind: 'left', agent: did });
    if (next.coordinator !== undefined && next.term > (known?.term ?? 0))
      note({ kind: 'coordinator', agent: next.coordinator, term: next.term });
  }

  function seeReview({ of, fencing, verdict }: { of: MessageId; fencing: number; verdict: string }): void {
    const result = results.get(`${of}/${fencing}`);
    if (result === undefined) return;
    const facts = { skill: result.skill, agent: result.from, fencing };
    reporter.review(result.skill, result.from, verdict === 'accept');
    note({ kind: verdict === 'accept' ? 'accepted' : 'returned', ...facts });
  }

  /** The requester's own seat stands for the plain workers. */
  function workersOf(member: Did): readonly Did[] {
    return member === agent.did ? Object.values(call.hired?.workers ?? {}).flat() : [member];
  }

  function workerOf(task: MessageId, holder: Did): Did {
    return (holder === agent.did ? doneBy.get(task) : undefined) ?? holder;
  }

  function openOwnSeat(hired: Hired): Seat {
    const { itemMs, leaseMs, replaceWhen } = call;
    const onDone = (task: MessageId, worker: Did) => void doneBy.set(task, worker);
    const onStart = (skill: string, worker: Did) => reporter.award(skill, worker);
    const saved = store.load(memberBucket, coalition);
    const seat = serveSeat({
      agent,
      store,
      coalition,
      asker: agent.did,
      saved,
      handler: {
        work: giveToWorkers(agent, hired, { itemMs, leaseMs, replaceWhen, promisedMsOf, onStart, onDone }),
      },
      budget: openSeatBudget(store, coalition, hired.grant),
      form: (inner) => formCoalition(agent, inner),
      onOwn: receive,
      onClose: () => undefined,
    });
    // Recover the seat after the requester's state machine, to which it sends messages.
    if (saved !== undefined) queueMicrotask(() => seat.step({ type: 'recovered', atMs: Date.now() }));
    return seat;
  }

  async function judgeItem(from: Did, body: Result): Promise<void> {
    const { task, fencing, content, spent, complete, reason } = body;
    const result: ItemResult = {
      task,
      skill: skillOf(task),
      from: workerOf(task, from),
      fencing,
      content,
      spent,
      complete,
      ...(reason === undefined ? {} : { reason }),
    };
    // If `judge` throws, treat it as a change request, so that the worker can resubmit.
    const verdict = await Promise.resolve(judge(result)).catch(
      (error: unknown): ItemVerdict => ({ verdict: 'change', content: String(error) }),
    );
    results.set(`${task}/${fencing}`, result);
    if (verdict.verdict === 'accept')
      store.save(resultBucket, `${coalition}/${task}/${fencing}`, JSON.stringify(result));
    step({ type: 'judge', atMs: Date.now(), task, fencing, ...verdict });
  }

  /** Signs and sends the outcome, updates reputation, and deletes the stored state. */
  async function dissolve(effect: AskerEffect & { type: 'dissolve-team' }): Promise<void> {
    reporter.end(effect.outcome.reason);
    note({ kind: 'ended', outcome: effect.outcome });
    const outcome = await signOutcome(agent, effect.outcome);
    account({ type: 'close-ledger', atMs: Date.now() });
    shell.cancelTimers();
    watched.stop();
    ending();
    const said = { ...effect.body, outcome: outcome as Record<string, unknown> };
    const inSpace = new Set(space.members());
    const outside = effect.to.filter((to) => !inSpace.has(to) || to === agent.did);
    voice.say(outside, { type: 'dissolve', body: said });
    const { reason } = said;
    if (effect.to.some((to) => to !== agent.did))
      await agent
        .send({ type: 'dissolve', space: coalition, reason, outcome: said.outcome })
        .then(untilClosed)
        .catch(() => undefined);
    teach(effect.outcome);
    forget();
    ended.resolve({ outcome, results: acceptedOf(outcome) });
  }

  /** The member record that closes the space may come a moment after the node accepted the end. */
  async function untilClosed(): Promise<void> {
    if (!space.isClosed)
      await sleep(closingMsMax, undefined, (wake) => space.onChange(() => space.isClosed && wake()));
  }

  function acceptedOf(outcome: UnsignedOutcome): ReadonlyMap<string, ItemResult> {
    const accepted = outcome.items.filter((item) => item.agent !== undefined);
    return new Map(
      accepted.flatMap(({ task, skill, fencing }) => {
        const result = results.get(`${task}/${fencing}`);
        return result === undefined ? [] : [[skill, result] as const];
      }),
    );
  }

  /** Has the node sign a rating for each member that delivered, which feeds reputation. */
  function teach(outcome: UnsignedOutcome): void {
    for (const { task, skill, agent: did, quality, shortfall } of outcome.items) {
      // The node has already observed the tasks of plain workers hired by the requester.
      if (did === undefined || did === agent.did) continue;
      const capability = ratings.of(did, skill)?.capability;
      const score = quality ?? (shortfall === undefined ? 1 : partialScore);
      const named = capability === undefined ? {} : { capability };
      agent.tellNode({ type: 'judge', task, agent: did, score, ...named });
    }
  }

  function forget(): void {
    for (const bucket of [callBucket, askerBucket]) store.save(bucket, coalition, null);
    for (const key of store.keys(resultBucket))
      if (key.startsWith(`${coalition}/`)) store.save(resultBucket, key, null);
    space.forget();
  }

  function skillOf(task: MessageId): string {
    return call.items.find((item) => item.task === task)?.skill ?? '';
  }

  const ending = agent.on('message', (message) => {
    const word = voice.hear(message);
    if (word !== undefined) receive(word);
  });

  function receive(word: IncomingWork): void {
    const input = toInput(word, requesterMessageTypes);
    if (input !== undefined) step(input);
    ownSeat?.onWord(word);
  }

  /** Steps the state machine, and reports an award that it accepted before its effects are performed. */
  function stepAndNote(input: AskerInput): readonly AskerEffect[] {
    const effects = machine.step(input);
    if (input.type === 'award-received' && effects.every((effect) => effect.type !== 'ignored')) {
      const { task, winner, fencing } = input.body;
      note({ kind: 'awarded', task, skill: skillOf(task), agent: winner, fencing });
      if (winner !== agent.did) reporter.award(skillOf(task), winner);
    }
    reportDropped(input, effects);
    return effects;
  }

  /** A grant is settled when its member leaves the team, and at the end. */
  function reportDropped(input: AskerInput, effects: readonly AskerEffect[]): void {
    if (effects.some(({ type }) => type === 'dissolve-team')) return;
    const cause = input.type === 'member-silent' ? verdicts.get(input.agent)! : 'left';
    for (const effect of effects) if (effect.type === 'settle-grant') reporter.drop(effect.grant, cause);
  }

  return {
    step,
    coalition: {
      id: coalition,
      space,
      members: () => (roster?.members ?? []).map((member) => member.agent),
      coordinator: () => roster?.coordinator,
      ended: ended.promise,
      invite: (candidate) => step({ type: 'candidate-found', atMs: Date.now(), candidate, isWanted: true }),
      dissolve: () => step({ type: 'withdraw', atMs: Date.now() }),
      stop() {
        shell.stop();
        watched.stop();
        ending();
        ownSeat?.stop();
        space.forget();
      },
    },
  };
}

const requesterMessageTypes = [
  'accept',
  'decline',
  'invite',
  'award',
  'progress',
  'result',
  'failure',
] as const;
/** Default score of a result that was cut short by its budget. */
const partialScore = 0.5;

/** The default judge: accepts every result, with a lower score if it is incomplete. */
function acceptAll({ complete }: ItemResult): ItemVerdict {
  return { verdict: 'accept', quality: complete ? 1 : partialScore };
}

async function signOutcome(agent: Agent, outcome: UnsignedOutcome): Promise<UnsignedOutcome | TeamOutcome> {
  const signature = await agent.sign(signingBytes(outcomeDomain, outcome));
  return signature === undefined ? outcome : { ...outcome, sig: toBase64Url(signature) };
}
