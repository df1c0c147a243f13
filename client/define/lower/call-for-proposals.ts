/**
 * The contract net: an auction with one part, whose winner a stated rule chooses.
 * @see FIPA SC00029H; R. G. Smith 1980, The Contract Net Protocol
 */
import type { Did, MessageId } from '../../../protocol/brand.ts';
import { type Amount, type Ceiling, nothing } from '../../../protocol/budget/amount.ts';
import type { BidOffer, Cfp, Partial, Progress, Result } from '../../../protocol/contract-net/index.ts';
import { cutText } from '../../../protocol/text/cut-text.ts';
import { type Agent, type AgentStore, makeId, type TeamContent } from '../../connection/index.ts';
import type { ItemResult } from '../../patterns/index.ts';
import { neverAborted, readWorkScope } from '../../scope/index.ts';
import { type HiredItem, type HireEvent, hire } from './hire.ts';

export interface ContractInit {
  /** The agents to send the call to. */
  readonly to: readonly Did[];
  readonly content: TeamContent;
  readonly skills: readonly string[];
  /** How bids are ranked. @default { rule: 'quality' } */
  readonly criteria?: Cfp['criteria'];
  /** The maximum cost of an eligible bid, and the budget of the work. @default no limit */
  readonly ceiling?: Ceiling;
  readonly minConfidence?: number;
  /** How long an agent has to bid, in ms, besides the travel time. Bidding closes once all have answered. */
  readonly bidMs: number;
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
  | { readonly kind: 'fault'; readonly about: Did; readonly fault: 'failed' | 'went-silent' };

export type ContractOutcome =
  | {
      readonly kind: 'result';
      readonly winner: Did;
      readonly fencing: number;
      readonly result: Result;
      /** The total cost of all attempts. */
      readonly charged: Amount;
    }
  | { readonly kind: 'failure'; readonly reason: string; readonly partial?: TeamContent }
  | { readonly kind: 'void'; readonly reason: string };

interface SavedCall {
  readonly cfp: Pick<
    Cfp,
    'task' | 'content' | 'skills' | 'criteria' | 'ceiling' | 'minConfidence' | 'leaseMs' | 'endsAt'
  >;
  readonly to: readonly Did[];
  readonly bidMs?: number;
}

interface SavedAward {
  readonly fencing?: number;
  readonly award?: { readonly winner: Did } | null;
}

const callBucket = 'contract-call';
const awardBucket = 'contract-initiator';
const bidMsDefault = 2_000;

/** Calls for proposals, awards the best bid, and waits for the end: a result, a failure, or `void`. */
export function callForProposals(agent: Agent, init: ContractInit): Promise<ContractOutcome> {
  const {
    to,
    content,
    bidMs,
    leaseMs,
    criteria = { rule: 'quality' },
    ceiling = {},
    minConfidence = 0,
  } = init;
  const terms = { content, criteria, ceiling, minConfidence, leaseMs };
  const cfp = { ...terms, task: makeId(), skills: [...init.skills], endsAt: Date.now() + init.endMs };

  init.store?.save(callBucket, cfp.task, JSON.stringify({ cfp, to, bidMs }));
  return runCall(agent, { cfp, to, bidMs }, init, false);
}

/** After a restart: awaits the winner of every unfinished contract in the store, or else calls again under its task id. */
export function resumeContracts(
  agent: Agent,
  init: Pick<ContractInit, 'onEvent'> & { readonly store: AgentStore },
): readonly Promise<ContractOutcome>[] {
  const { store } = init;
  return store
    .keys(callBucket)
    .map((key) => runCall(agent, JSON.parse(store.load(callBucket, key)!), init, true));
}

async function runCall(
  agent: Agent,
  { cfp: { task, skills, endsAt, ...call }, to, bidMs = bidMsDefault }: SavedCall,
  { store, onEvent, signal = neverAborted() }: Pick<ContractInit, 'onEvent' | 'store' | 'signal'>,
  isResumed: boolean,
): Promise<ContractOutcome> {
  const { fencing = 0, award }: SavedAward = JSON.parse(store?.load(awardBucket, task) ?? '{}');
  const { content } = call;
  const item: HiredItem = {
    task,
    skills,
    content,
    fencing,
    holder: award?.winner,
    spent: nothing,
    rivals: new Set(),
  };
  let accepted: ItemResult | undefined;
  let partial: TeamContent | undefined;

  function note(event: HireEvent): void {
    if (event.kind === 'bid' || event.kind === 'refused') onEvent?.(event);
    else if ('result' in event) accepted = event.result;
    else if (event.kind !== 'awarded') onEvent?.({ kind: 'fault', about: event.worker, fault: event.kind });
    else {
      store?.save(
        awardBucket,
        task,
        JSON.stringify({ fencing: item.fencing, award: { winner: event.worker } }),
      );
      onEvent?.({ kind: 'awarded', to: event.worker, fencing: item.fencing });
    }
  }

  const follow = ({ fencing: own }: HiredItem, from: Did) => ({
    onProgress: (share = 0) => onEvent?.({ kind: 'progress', from, body: { task, fencing: own, share } }),
    onPartial(content: unknown) {
      partial = content as TeamContent;
      onEvent?.({ kind: 'partial', from, body: { task, fencing: own, content: partial } });
    },
  });

  const { failures, isWithdrawn } = await hire(agent, {
    id: task as MessageId,
    goal: (typeof content === 'string' ? cutText(content, 1_000) : skills.join(', ')) || 'A contract',
    isStored: store !== undefined,
    items: [item],
    itemCount: 1,
    scope: readWorkScope(),
    onEvent: note,
    call,
    to,
    bidMs,
    endsAt,
    isResumed,
    signal,
    follow,
  });
  for (const bucket of [callBucket, awardBucket]) store?.save(bucket, task, null);

  if (accepted !== undefined) {
    const { from: winner, skill: _, ...result } = accepted;
    return { kind: 'result', winner, fencing: result.fencing, result, charged: item.spent };
  }
  if (item.fencing === 0) return { kind: 'void', reason: isWithdrawn ? 'withdrawn' : 'no-bid' };

  const reason = isWithdrawn ? 'withdrawn' : ([...failures.keys()].at(-1) ?? 'expired');
  return { kind: 'failure', reason, ...(partial !== undefined && { partial }) };
}
