/**
 * The worker side of the contract net: bids on calls and performs awarded work, using the participant state machine in
 * `protocol/contract-net/`. With an {@link AgentStore}, a restart resumes open awards and resends finished results
 * without redoing the work.
 */
import type { Did, MessageId } from '../../../protocol/brand.ts';
import { type Amount, amountMax } from '../../../protocol/budget/amount.ts';
import {
  type Bid,
  type BidOffer,
  type Cfp,
  createParticipant,
  hashBid,
  type ParticipantEffect,
  type ParticipantInput,
  participantBucket,
} from '../../../protocol/contract-net/index.ts';
import type { Agent } from '../../connection/index.ts';
import {
  type AgentStore,
  createMemoryStore,
  hashing,
  type OwnEffect,
  reasonOf,
  runMachine,
  type TeamContent,
} from '../../connection/index.ts';
import { openGrant, type RunningWork, runWork, type WorkEnd, type WorkHand } from '../../work/index.ts';
import { createMessenger, type ReceivedInput, toInput, type WorkMessenger } from '../work-messenger.ts';

/** Work under an award. */
export interface ContractTask extends WorkHand {
  readonly task: MessageId;
  readonly asker: Did;
  readonly content: TeamContent;
  readonly skills: readonly string[];
  readonly fencing: number;
  readonly grant: Amount;
  /** True when a restart of this program interrupted the work: some of it may be done already. */
  readonly isResumed: boolean;
  /** The requester's deadline, in Unix ms. */
  readonly deadlineAt: number;
  progress(share: number): void;
  partial(content: TeamContent): void;
}

export interface ContractHandler {
  /** Whether a call is for another handler of this agent. Such a call is neither considered nor stored. */
  ignores?(content: TeamContent): boolean;
  /** Returns a bid or a refusal. `undefined` sends no reply. */
  consider(cfp: Cfp, from: Did): OfferAnswer | Promise<OfferAnswer>;
  /** Does the work and returns the result. A thrown error is reported as a failure. */
  work(task: ContractTask): Promise<TeamContent> | TeamContent;
}

/** A bid, a reason why not, or silence. */
export type OfferAnswer = BidOffer | { readonly refuse: string } | undefined;

interface Serving {
  /** An award that names the task alone is for what this agent bid. */
  acceptPlainAward(award: ReceivedInput<'award'>, content: TeamContent | undefined): void;
  isWorking(): boolean;
  step(input: ParticipantInput): void;
  stop(): void;
}

/** Most concurrent contracts of one agent, well above what it can work on. */
const servedMax = 256;

/** Bids on calls that reach this agent and performs the awarded work. Returns a function that stops serving. */
export function serveContracts(
  agent: Agent,
  handler: ContractHandler,
  { store = createMemoryStore() }: { readonly store?: AgentStore } = {},
): () => void {
  const served = new Map<string, Serving>();
  const voice = createMessenger(agent);

  const ending = agent.on('message', (message) => {
    const word = voice.hear(message);
    const input = word && toInput(word, ['cfp', 'award', 'cancel']);
    // A call for places in a team is `serveCoalitions`' to answer.
    if (input === undefined || (input.type === 'cfp-received' && input.body.team !== undefined)) return;
    const key = `${input.from}/${input.body.task}`;
    if (input.type === 'cfp-received' && !served.has(key) && handler.ignores?.(input.body.content) !== true)
      open(key, input.from, input.body);
    if (message.type === 'award' && input.type === 'award-received' && word?.isPlain === true)
      served.get(key)?.acceptPlainAward(input, message.content);
    else served.get(key)?.step(input);
  });

  function open(key: string, from: Did, cfp: Cfp, saved?: string): void {
    served.set(key, serveOne({ agent, voice, handler, store, asker: from, cfp, saved }));
    if (served.size <= servedMax) return;
    // Running work is never evicted. If all others run, the new call gets no bid.
    const [oldest, one] = served.entries().find(([, serving]) => !serving.isWorking())!;
    one.stop();
    served.delete(oldest);
    store.save(participantBucket, oldest, null);
  }

  for (const key of store.keys(participantBucket)) {
    const saved = store.load(participantBucket, key)!;
    const { cfp } = JSON.parse(saved) as { readonly cfp: Cfp | null };
    if (cfp === null || cfp.endsAt <= Date.now()) store.save(participantBucket, key, null);
    else open(key, key.slice(0, key.indexOf('/')) as Did, cfp, saved);
  }
  for (const one of served.values()) one.step({ type: 'recovered', atMs: Date.now() });

  return () => {
    ending();
    for (const one of served.values()) one.stop();
    served.clear();
  };
}

/** Calls the handler's `consider`, and turns a thrown error into a refusal. */
export async function considerCall(
  handler: Pick<ContractHandler, 'consider'>,
  cfp: Cfp,
  from: Did,
): Promise<OfferAnswer> {
  try {
    return await handler.consider(cfp, from);
  } catch (error) {
    return { refuse: reasonOf(error) };
  }
}

interface ServeInit {
  readonly agent: Agent;
  readonly voice: WorkMessenger;
  readonly handler: ContractHandler;
  readonly store: AgentStore;
  readonly asker: Did;
  readonly cfp: Cfp;
  readonly saved: string | undefined;
}

function serveOne({ agent, voice, handler, store, asker, cfp, saved }: ServeInit): Serving {
  const machine = createParticipant(
    { keys: hashing },
    { self: agent.did, initiator: asker, task: cfp.task, ...(saved === undefined ? {} : { saved }) },
  );
  const { step, stop } = runMachine(machine, perform, store);
  let work: RunningWork | undefined;
  let partialCount = 0;
  let bid: Bid | undefined;
  let given = cfp.content;

  function perform(effect: OwnEffect<ParticipantEffect>): void {
    switch (effect.type) {
      case 'consider-call':
        return void consider();
      case 'start-work':
        return start(effect);
      case 'stop-work':
        work?.stop(effect.reason);
        work = undefined;
        return;
      case 'send-bid':
        bid = effect.body;
        return voice.perform(effect);
      case 'send-refuse':
      case 'send-decline':
      case 'send-progress':
      case 'send-result':
      case 'send-failure':
        return voice.perform(effect);
      case 'send-partial':
        return voice.say(asker, { type: 'partial', body: effect.body }, partialCount++);
      case 'ignored':
      case 'report-double-award':
        return;
    }
  }

  async function consider(): Promise<void> {
    const answer = await considerCall(handler, cfp, asker);
    if (answer === undefined) return;
    if ('refuse' in answer) return step({ type: 'refuse-call', reason: answer.refuse, atMs: Date.now() });
    step({ type: 'make-bid', offer: answer, atMs: Date.now() });
  }

  function start({ fencing, grant, resumed }: ParticipantEffect & { type: 'start-work' }): void {
    const startedAtMs = Date.now();
    const mine = runWork(
      { task: cfp.task, budget: openGrant({ ...grant, timeMs: amountMax }), onEnd },
      (hand) =>
        handler.work({
          task: cfp.task,
          asker,
          content: given,
          skills: cfp.skills,
          fencing,
          grant,
          isResumed: resumed,
          deadlineAt: cfp.endsAt,
          ...hand,
          progress: (share) => step({ type: 'note-progress', share, atMs: Date.now() }),
          partial: (part) => step({ type: 'hand-partial', content: part, atMs: Date.now() }),
        }),
    );
    work = mine;
    function onEnd(end: WorkEnd): void {
      if (work !== mine) return;
      work = undefined;
      const atMs = Date.now();
      const spent = { ...end.spent, timeMs: Math.min(grant.timeMs, atMs - startedAtMs) };
      if ('content' in end) step({ type: 'finish-work', ...end, spent, atMs });
      else step({ type: 'fail-work', ...end, spent, atMs });
    }
  }

  return {
    acceptPlainAward(award, content = cfp.content) {
      if (bid?.offer === undefined) return;
      given = content;
      const hash = hashBid(hashing, agent.did, bid);
      const terms = { bid: hash, bids: [{ bidder: agent.did, bid: hash }], grant: bid.offer.cost };
      step({ ...award, body: { ...award.body, ...terms } });
    },
    isWorking: () => work !== undefined,
    step,
    stop() {
      stop();
      work?.stop('stopped');
    },
  };
}
