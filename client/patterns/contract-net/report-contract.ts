/** Reports the events of a contract for the timeline. */
import type { Did } from '../../../protocol/brand.ts';
import {
  type BidOffer,
  type Cfp,
  type ContractOutcome,
  findUnfitReason,
  scoreBy,
} from '../../../protocol/contract-net/index.ts';
import type { Agent } from '../../connection/index.ts';
import { type ScoredBid, WorkReporter, wholeTask } from '../../work/index.ts';

interface ReportedCall {
  readonly cfp: Cfp;
  readonly to: readonly Did[];
  readonly reputations?: Readonly<Record<string, number>>;
  readonly avoided?: readonly Did[];
}

export function reportContract(agent: Agent, call: ReportedCall, isResumed: boolean) {
  const { task, content, criteria } = call.cfp;
  const reporter = new WorkReporter(agent, task);
  /** A refusal has no offer. */
  const replies = new Map<Did, BidOffer | undefined>();
  let isBidding = !isResumed;
  if (isBidding) reporter.open(typeof content === 'string' ? content : undefined);

  function closeBidding(): void {
    if (!isBidding) return;
    isBidding = false;
    const missing = call.to.filter((did) => !replies.has(did));
    reporter.closeBidding(scoreBids(call, replies), missing);
  }

  return {
    reply(from: Did, offer?: BidOffer): void {
      replies.set(from, replies.get(from) ?? offer);
    },
    award(winner: Did): void {
      closeBidding();
      reporter.award(wholeTask, winner, criteria.rule === 'quality' ? undefined : criteria.rule);
    },
    end(outcome: ContractOutcome): void {
      closeBidding();
      if (outcome.kind === 'result') reporter.review(wholeTask, outcome.winner, true);
      reporter.end({ result: 'done', failure: 'failed', void: 'no-result' }[outcome.kind]);
    },
  };
}

function scoreBids(
  { cfp, reputations, avoided }: ReportedCall,
  replies: ReadonlyMap<Did, BidOffer | undefined>,
): readonly ScoredBid[] {
  const bids = [...replies].flatMap(([agent, offer]) =>
    offer === undefined
      ? []
      : { agent, offer, reputation: reputations?.[agent] ?? 0.5, unfit: findUnfitReason(cfp, offer) },
  );
  const eligible = bids.filter(({ unfit }) => unfit === undefined);
  const scoreOf = scoreBy(cfp, eligible);

  return bids.map((bid): ScoredBid => {
    const { agent, offer, reputation, unfit } = bid;
    const facts = { agent, reputation, confidence: offer.confidence };
    if (unfit !== undefined) return { ...facts, handicap: unfit, scores: {} };
    if (avoided?.includes(agent)) return { ...facts, handicap: 'avoided', scores: { [wholeTask]: 0 } };
    return { ...facts, scores: { [wholeTask]: scoreOf(bid) } };
  });
}
