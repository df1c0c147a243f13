/** `serveContracts` and `serveCoalitions`: `serveWork` for one way of bidding, with the whole call and the whole offer. */
import type { Did, MessageId } from '../../protocol/brand.ts';
import type { Amount } from '../../protocol/budget/amount.ts';
import type { Cfp } from '../../protocol/contract-net/index.ts';
import type { Agent, TeamContent } from '../connection/index.ts';
import type { Space } from '../space/index.ts';
import type { WorkCall } from '../work/index.ts';
import type { OfferAnswer } from './serve-offers.ts';
import { serveWork } from './serve-work.ts';
import type { ServeWorkInit, Work, WorkHandler } from './work-types.ts';

interface AwardedWork extends Work {
  readonly task: MessageId;
  readonly asker: Did;
}

export interface ContractTask extends AwardedWork {
  readonly grant: Amount;
}

export interface ItemWork extends AwardedWork {
  form: NonNullable<Work['form']>;
  readonly coalition: MessageId;
  readonly goal: string;
  readonly skill: string;
  readonly space: Space;
}

interface BiddingHandler<Given> extends Pick<WorkHandler, 'ignores'> {
  /** Returns a bid or a refusal. `undefined` sends no reply. */
  consider(call: Cfp, from: Did): OfferAnswer | Promise<OfferAnswer>;
  /** Does the work and returns the result. A thrown error is reported as a failure. */
  work(work: Given): Promise<TeamContent> | TeamContent;
}

export type ContractHandler = BiddingHandler<ContractTask>;
export type CoalitionHandler = BiddingHandler<ItemWork>;

/** Far more than one agent can work on. */
const openMax = 256;

function toWorkHandler<Given>(handler: BiddingHandler<Given>, describe: (work: Work) => object): WorkHandler {
  return {
    ignores: (content) => handler.ignores?.(content) === true,
    consider: (call, from) => handler.consider(call as WorkCall & Cfp, from),
    work: (work) => handler.work({ ...work, task: work.id, asker: work.from, ...describe(work) } as Given),
  };
}

/** Bids on the calls of `callForProposals`, and does the awarded work. Returns a function that stops serving. */
export function serveContracts(agent: Agent, handler: ContractHandler, init: ServeWorkInit = {}): () => void {
  const own = toWorkHandler(handler, (work) => ({ grant: work.left() }));
  return serveWork(agent, own, { concurrencyMax: openMax, ...init, only: 'contracts' }).stop;
}

/** Bids for the parts of `formCoalition`, and does the parts that it wins. */
export function serveCoalitions(agent: Agent, handler: CoalitionHandler, init: ServeWorkInit = {}) {
  const own = toWorkHandler(handler, ({ skills: [skill], mail, space }) => ({
    skill,
    coalition: space?.id,
    goal: String(mail?.call?.content ?? ''),
  }));
  return serveWork(agent, own, { concurrencyMax: openMax, ...init, only: 'coalitions' });
}
