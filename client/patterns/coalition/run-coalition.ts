/**
 * Runs a coalition: performs the I/O of the requester state machine in `protocol/coalition/`, accepts each result once,
 * and signs the outcome.
 *
 * The requesting agent holds the state, so the team survives the loss of a node. With a store it also survives a
 * restart: state is written before the messages that depend on it, so nothing is accepted twice.
 */

import type { Did, MessageId } from '../../../protocol/brand.ts';
import { amountMax, mapAmount } from '../../../protocol/budget/index.ts';
import { toBase64Url } from '../../../protocol/bytes.ts';
import {
  type AskerCandidate,
  type AskerEffect,
  type AskerInput,
  askerBucket,
  chooseTeam,
  createAsker,
  formingRoundsMax,
  type Invite,
  memberBucket,
  outcomeDomain,
  type TeamOutcome,
  type UnsignedOutcome,
} from '../../../protocol/coalition/index.ts';
import type { Result } from '../../../protocol/contract-net/index.ts';
import { signingBytes } from '../../../protocol/signing/canonical.ts';
import type { IncomingWork, OutgoingWork } from '../../../protocol/work/index.ts';
import type { Agent } from '../../connection/index.ts';
import { createMemoryStore, type OwnEffect, runMachine, sleep } from '../../connection/index.ts';
import { followSpace } from '../../space/index.ts';
import type { WorkReporter } from '../../work/index.ts';
import { overBudget } from '../../work/index.ts';
import { trackParts } from '../bidder-health.ts';
import { createMessenger, toInput } from '../work-messenger.ts';
import type { Ratings } from './coalition-call.ts';
import type {
  Coalition,
  CoalitionEnd,
  CoalitionEvent,
  CoalitionInit,
  ItemResult,
  ItemVerdict,
} from './coalition-types.ts';
import { giveToWorkers, type Hired } from './hired-seat.ts';
import { callBucket, loadResults, resultBucket, type SavedCall } from './saved-coalition.ts';
import { openLedger, openSeatBudget } from './seat-budget.ts';
import { type Seat, serveSeat } from './team-seat.ts';
import { watchMembers } from './watch-members.ts';

/** How long to wait for the space to close: several event loop turns of a busy node. */
const closingMsMax = 2_000;
/** A timer may fire a little early. */
const timerShare = 0.95;

interface RunningCoalition {
  readonly coalition: Coalition;
  step(input: AskerInput): void;
}

interface CoalitionParts {
  readonly ratings: Ratings;
  readonly reporter: WorkReporter;
  /** Forms a nested coalition. */
  readonly form: (agent: Agent, init: CoalitionInit) => Promise<Coalition>;
  /** The bidders. A resumed coalition does not know them. */
  readonly candidates?: readonly AskerCandidate[];
  /** The state machine's stored state, after a restart. */
  readonly saved?: string;
}

/** The caller starts it with the input `form-team` or `recovered`. */
export function runCoalition(
  agent: Agent,
  call: SavedCall,
  init: Pick<CoalitionInit, 'judge' | 'onEvent' | 'onLiveness' | 'store'>,
  { ratings, reporter, form, saved, candidates = [] }: CoalitionParts,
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
  const invited = new Set<Did>();
  let droppedCount = 0;
  const voice = createMessenger(agent, {
    space: coalition,
    policy: call.policy,
    onOwn: receive,
    extOf: markReserves,
  });
  const space = followSpace(agent, coalition);
  /** The worker that did each item which the requester passed on as an ordinary task. */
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
        invited.add(effect.grant);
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
        droppedCount += 1;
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

  /** A worker that has filled up since its bid may decline, if the others can form a team in the rounds that are left. */
  function markReserves(outgoing: OutgoingWork) {
    if (outgoing.type !== 'invite' || outgoing.body.term > 0) return undefined;
    if (droppedCount + call.items.length >= formingRoundsMax) return undefined;

    const others = candidates.filter((one) => !invited.has(one.agent));
    const { found } = chooseTeam({
      ...call,
      skills: call.items.map(({ skill }) => skill),
      candidates: others,
    });
    return found ? { hasReserves: true } : undefined;
  }

  /** Replaces a member that was stopped by its own promise, if the work may run twice. Returns whether it has. */
  async function replaceIfLate(member: Did, { reason, spent }: Result): Promise<boolean> {
    const promisedMs = promisedMsOf(member) || Infinity;
    if (call.replaceWhen !== 'suspect' || reason !== overBudget || spent.timeMs < timerShare * promisedMs)
      return false;

    // The step that reported the result must end first.
    await Promise.resolve();
    const countBefore = droppedCount;
    verdicts.set(member, 'late');
    step({ type: 'member-silent', atMs: Date.now(), agent: member });
    return droppedCount > countBefore;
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
      form: (inner) => form(agent, inner),
      onOwn: receive,
      onClose: () => undefined,
    });
    // Recover the seat after the requester's state machine, to which it sends messages.
    if (saved !== undefined) queueMicrotask(() => seat.step({ type: 'recovered', atMs: Date.now() }));
    return seat;
  }

  async function judgeItem(from: Did, body: Result): Promise<void> {
    const { task, fencing, content, spent, complete, reason } = body;
    if (!complete && (await replaceIfLate(from, body))) return;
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
    const verdict = await (async () => judge(result))().catch(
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

/** An agent whose node holds its key leaves the signature to that node. */
export async function signOutcome(
  agent: Agent,
  outcome: UnsignedOutcome,
): Promise<UnsignedOutcome | TeamOutcome> {
  const signature = await agent.sign(signingBytes(outcomeDomain, outcome));
  return signature === undefined ? outcome : { ...outcome, sig: toBase64Url(signature) };
}
