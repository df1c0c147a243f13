/**
 * The requester side of the contract net: calls for proposals, awards with a fencing number, and awards again if the
 * winner goes silent. It runs the initiator state machine in `protocol/contract-net/`. The worker side is
 * `contract-worker.ts`.
 * @see FIPA SC00029H; R. G. Smith 1980, The Contract Net Protocol
 */

import type { Did } from '../../../protocol/brand.ts';
import type { Ceiling } from '../../../protocol/budget/amount.ts';
import {
  type BidOffer,
  bidsPerCallMax,
  type Cfp,
  type ContractOutcome,
  createInitiator,
  type Fault,
  type InitiatorEffect,
  type InitiatorInput,
  initiatorBucket,
  type Partial,
  type Progress,
} from '../../../protocol/contract-net/index.ts';
import type { WorkEnd } from '../../../protocol/work/index.ts';
import type { Agent } from '../../connection/index.ts';
import {
  type AgentStore,
  createMemoryStore,
  discoverAll,
  findTravel,
  hashing,
  holdDeadline,
  makeId,
  type OwnEffect,
  readHealth,
  runMachine,
  type TeamContent,
  trackWork,
} from '../../connection/index.ts';
import { type AnnouncedSkills, findAnnouncedSkills } from '../announced-skills.ts';
import { readPromisedMs } from '../bidder-health.ts';
import { createMessenger, toInput } from '../work-messenger.ts';
import { createPlainWorkers } from './plain-workers.ts';
import { reportContract } from './report-contract.ts';

export interface CallInit {
  /** The agents to send the call to. */
  readonly to: readonly Did[];
  readonly content: TeamContent;
  readonly skills: readonly string[];
  /** How bids are ranked. @default { rule: 'quality' } */
  readonly criteria?: Cfp['criteria'];
  /** The maximum cost of an eligible bid. @default no limit */
  readonly ceiling?: Ceiling;
  readonly minConfidence?: number;
  /** How long bids are taken, in ms, besides the travel time. */
  readonly bidMs: number;
  /** Stop taking bids as soon as every called agent has bid or refused. @default false */
  readonly isClosedEarly?: boolean;
  /** Withdraws the call. */
  readonly signal?: AbortSignal;
  /** A winner silent for longer loses the award, ms. */
  readonly leaseMs: number;
  /** The time limit of the whole contract, in ms. */
  readonly endMs: number;
  /** Persists the contract across restarts. @default in memory only */
  readonly store?: AgentStore;
  readonly onEvent?: (event: ContractEvent) => void;
}

/** A progress event of a contract, for the requester. */
export type ContractEvent =
  | { readonly kind: 'bid'; readonly from: Did; readonly offer: BidOffer | undefined }
  | { readonly kind: 'refused'; readonly from: Did; readonly reason: string }
  | { readonly kind: 'awarded'; readonly to: Did; readonly fencing: number }
  | { readonly kind: 'progress'; readonly from: Did; readonly body: Progress }
  | { readonly kind: 'partial'; readonly from: Did; readonly body: Partial }
  | { readonly kind: 'fault'; readonly about: Did; readonly fault: Fault }
  /** A message that the state machine ignored, such as a result with a stale fencing number. */
  | { readonly kind: 'ignored'; readonly from: Did; readonly type: string; readonly reason: string };

/**
 * Call for proposals, award the best bid, and wait for the end: a result, a failure, or `void`. An award lists at most
 * 256 bids, and `unreadBidCount` counts those that came after them.
 */
export async function callForProposals(
  agent: Agent,
  init: CallInit,
): Promise<ContractOutcome & { readonly unreadBidCount?: number }> {
  const endsAt = Date.now() + init.endMs;
  // If the reputation query fails, treat all bidders as unknown.
  const [reputations, announced, travel, health] = await holdDeadline(
    agent,
    { what: 'The contract', endsAt, outcome: 'not-started' },
    Promise.all([
      askReputations(agent, init).catch(() => ({})),
      findAnnouncedSkills(agent, init.skills, init.to).catch(() => undefined),
      findTravel(agent, init.to),
      readHealth(agent, [init.skills.join()]),
    ]),
  );
  const avoided = init.to.filter((did) => health.get(did)?.reason !== undefined);
  // Its sickness has lowered the reputation of a bidder on trial, which needs work to show that it has recovered.
  const best = Math.max(0.5, ...Object.values<number>(reputations));
  const onTrial = Object.fromEntries(init.to.filter((did) => health.has(did)).map((did) => [did, best]));
  const nowMs = Date.now();
  const cfp: Cfp = {
    task: makeId(),
    content: init.content,
    skills: [...init.skills],
    criteria: init.criteria ?? { rule: 'quality' },
    ceiling: init.ceiling ?? {},
    minConfidence: init.minConfidence ?? 0,
    bidsMax: bidsPerCallMax,
    deadlineAt: nowMs + init.bidMs + travel(init.to),
    leaseMs: init.leaseMs,
    endsAt,
  };
  return runCall(
    agent,
    { cfp, to: init.to, reputations: { ...reputations, ...onTrial }, avoided, announced },
    init,
    {
      type: 'open-call',
      atMs: nowMs,
    },
  );
}

/** Returns each known bidder's reputation in the weakest of the required skills. */
async function askReputations(agent: Agent, { to, skills }: CallInit): Promise<Record<string, number>> {
  const reputations: Record<string, number> = {};
  for (const { hits } of await discoverAll(agent, skills, { among: to }))
    for (const { agent: did, factors } of hits)
      reputations[did] = Math.min(reputations[did] ?? 1, factors.because.reputationMean ?? 0.5);
  return reputations;
}

const endsByCause: { readonly [Type in InitiatorInput['type']]?: WorkEnd } = {
  'result-received': 'done',
  'failure-received': 'failed',
  'decline-received': 'skipped',
};

const callBucket = 'contract-call';

interface SavedCall {
  readonly cfp: Cfp;
  readonly to: readonly Did[];
  readonly reputations?: Readonly<Record<string, number>>;
  readonly avoided?: readonly Did[];
  readonly announced?: AnnouncedSkills | undefined;
  /** The bidders that replied with a plain message instead of a contract-net bid. */
  readonly plain?: readonly Did[];
}

/**
 * Resumes every unfinished contract in the store after a restart. Returns one outcome for each, in no particular order.
 */
export function resumeContracts(
  agent: Agent,
  init: Pick<CallInit, 'onEvent'> & { readonly store: AgentStore },
): readonly Promise<ContractOutcome>[] {
  return init.store.keys(callBucket).map((key) => {
    const call = JSON.parse(init.store.load(callBucket, key)!) as SavedCall;
    const saved = init.store.load(initiatorBucket, key);
    const atMs = Date.now();
    const first: InitiatorInput =
      saved === undefined ? { type: 'open-call', atMs } : { type: 'recovered', atMs };
    return runCall(agent, call, init, first, saved);
  });
}

async function runCall(
  agent: Agent,
  call: SavedCall,
  init: Pick<CallInit, 'onEvent' | 'store' | 'isClosedEarly' | 'signal'>,
  first: InitiatorInput,
  saved?: string,
): Promise<ContractOutcome & { readonly unreadBidCount?: number }> {
  const { cfp } = call;
  const store = init.store ?? createMemoryStore();
  store.save(callBucket, cfp.task, JSON.stringify(call));
  const ended = Promise.withResolvers<ContractOutcome>();
  let unreadBidCount = 0;
  const promisedMs = new Map<Did, number>();
  let endWork: ReturnType<typeof trackWork> | undefined;
  let awarded = 0;
  const note = init.onEvent ?? (() => undefined);
  const report = reportContract(agent, call, saved !== undefined);
  const voice = createMessenger(agent, { called: cfp.skills, announced: call.announced });
  const plain = createPlainWorkers(agent, { cfp, known: call.plain ?? [], onSign: standIn });
  const machine = createInitiator(
    { keys: hashing },
    { self: agent.did, cfp, ...(saved === undefined ? {} : { saved }) },
  );
  const { step, apply, cancelTimers } = runMachine(machine, perform, store);

  function perform(effect: OwnEffect<InitiatorEffect>, cause: InitiatorInput): void {
    switch (effect.type) {
      case 'send-cfp':
        return voice.say(call.to, { type: 'cfp', body: effect.body });
      case 'send-award':
        trackAward(effect.body.winner, effect.body.fencing, cause);
        report.award(effect.body.winner);
        note({ kind: 'awarded', to: effect.body.winner, fencing: effect.body.fencing });
        return voice.say(plain.award(effect.to, effect.body), { type: 'award', body: effect.body });
      case 'send-cancel':
        return voice.perform(effect);
      case 'report-fault':
        note({ kind: 'fault', about: effect.about, fault: effect.fault });
        // The node observes failures and timeouts itself. Silence and false claims must be reported to it.
        if (reportedFaults.has(effect.fault))
          agent.tellNode({ type: 'judge', task: cfp.task, agent: effect.about, score: 0 });
        return;
      case 'show-progress':
        return note({ kind: 'progress', from: effect.from, body: effect.body });
      case 'show-partial':
        return note({ kind: 'partial', from: effect.from, body: effect.body });
      case 'end-contract':
        endWork?.(endsByCause[cause.type] ?? 'abandoned');
        report.end(effect.outcome);
        return ended.resolve(effect.outcome);
      case 'ignored':
        if (effect.reason === 'call-full') unreadBidCount++;
        return note({
          kind: 'ignored',
          from: 'from' in cause ? cause.from : agent.did,
          type: cause.type,
          reason: effect.reason,
        });
      case 'grant':
      case 'settle-grant':
      case 'send-error':
        return;
    }
  }

  function trackAward(worker: Did, fencing: number, cause: InitiatorInput): void {
    if (fencing === awarded) return;
    awarded = fencing;
    endWork?.(cause.type === 'decline-received' ? 'skipped' : 'failed');
    // A winner that was chosen for its price alone may take all the time that the call allows.
    const allowedMs = cfp.criteria.rule === 'cost' ? Math.max(1, cfp.endsAt - Date.now()) : undefined;
    endWork = trackWork(agent, {
      kind: cfp.skills.join(),
      worker,
      task: cfp.task,
      promisedMs: promisedMs.get(worker) || allowedMs,
    });
  }

  /** Renews the lease of a plain worker, which sends no heartbeats, while it is still connected. */
  function standIn(from: Did, fencing: number): void {
    const body = { task: cfp.task, fencing, share: 0 };
    const input = { type: 'progress-received', from, body, atMs: Date.now() } as const;
    for (const effect of machine.step(input)) if (effect.type === 'set-timer') apply([effect], input);
  }

  const silent = new Set(call.to);
  const ending = agent.on('message', (message) => {
    const word = voice.hear(message);
    const input = word && toInput(word, answers);
    if (input === undefined || input.body.task !== cfp.task) return;
    const { from } = input;
    report.reply(from, input.type === 'bid-received' ? input.body.offer : undefined);
    if (input.type === 'bid-received') {
      if (word?.isPlain === true)
        store.save(callBucket, cfp.task, JSON.stringify({ ...call, plain: plain.add(from) }));
      note({ kind: 'bid', from, offer: input.body.offer });
      promisedMs.set(from, readPromisedMs(input.body.offer?.cost.timeMs ?? 0, cfp.endsAt - cfp.deadlineAt));
      step({
        ...input,
        reputation: call.reputations?.[from] ?? 0.5,
        isAvoided: call.avoided?.includes(from) === true,
      });
    } else {
      if (input.type === 'refuse-received') note({ kind: 'refused', from, reason: input.body.reason });
      step(input);
    }
    if (init.isClosedEarly === true && silent.delete(from) && silent.size === 0)
      step({ type: 'close-call', atMs: Date.now() });
  });
  const withdraw = (): void => step({ type: 'withdraw-call', atMs: Date.now() });
  try {
    init.signal?.throwIfAborted();
    init.signal?.addEventListener('abort', withdraw, { once: true });
    step(first);
    const outcome = await ended.promise;
    for (const bucket of [callBucket, initiatorBucket]) store.save(bucket, cfp.task, null);
    return unreadBidCount === 0 ? outcome : { ...outcome, unreadBidCount };
  } finally {
    init.signal?.removeEventListener('abort', withdraw);
    ending();
    plain.stop();
    cancelTimers();
  }
}

/** The message types that workers send to a requester. */
const answers = ['bid', 'refuse', 'decline', 'progress', 'partial', 'result', 'failure'] as const;

const reportedFaults = new Set<Fault>([
  'went-silent',
  'overclaimed-skill',
  'overclaimed-quality',
  'bad-opening',
  'never-opened',
]);
