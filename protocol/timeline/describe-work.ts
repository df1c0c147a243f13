/** Describes the steps of coalitions and contracts. */

import { countOf } from '../formatting/count-of.ts';
import { describeSpent, reactionAlarm } from '../models/thinking.ts';
import { type LoggedEvent, listMissing, nameIn, type Sentence } from './entry.ts';
import type { AwardReason, ReportedBid, WorkStep } from './work-step.ts';

type WorkEvent = LoggedEvent & WorkStep;

const causes = new Map([
  ['suspect', 'its machine does not answer'],
  ['lost', 'its machine is lost'],
  ['left', 'it declined, left or did not answer'],
  ['failed', 'it failed at a part'],
  ['late', 'it took longer than it promised'],
  ['no-team', 'no team could be formed from the bids'],
  ['nobody-left', 'no worker is left'],
  ['too-few-joined', 'too few voters joined'],
  ['too-few-machines', 'the ballots come from too few machines'],
  ['expired', 'the time is up'],
  ['refused', 'its check has refused every result of a part'],
]);

/** A shorter time before an award is the ticket's round trip. */
const notableWaitMs = 500;

const toSeconds = (ms: number) => `${(ms / 1_000).toFixed(1)} s`;

export function describeWork(logged: LoggedEvent): readonly Sentence[] {
  const event = logged as WorkEvent;
  const requester = nameIn(event, event.agent);
  const worker = nameIn(event, event.worker);
  const part = event.text === undefined ? 'the task' : `"${event.text}"`;
  const cause = event.cause && (causes.get(event.cause) ?? event.cause);

  switch (event.step) {
    case 'goal':
      return [{ kind: 'goal', who: requester, what: `calls for bids: ${event.text ?? 'a task'}` }];
    case 'bids':
      return describeBids(event, requester);
    case 'award': {
      const { waitMs = 0 } = event;
      const details = [
        explainAward(event),
        waitMs >= notableWaitMs && `the part waited ${toSeconds(waitMs)}`,
      ];
      const award = { who: worker, detail: details.filter(Boolean).join('; ') || undefined };
      if (event.replaces === undefined) return [{ ...award, kind: 'award', what: `wins ${part}` }];
      const what = `takes over ${part} from ${nameIn(event, event.replaces)}`;
      return [{ ...award, kind: 'replacement', what }];
    }
    case 'result':
      return [{ kind: 'result', who: worker, what: `delivers ${part}` }];
    case 'return':
      if (event.cause === 'refused') {
        return [{ kind: 'result', who: requester, what: `refuses the result of ${worker} for ${part}` }];
      }
      return [{ kind: 'result', who: worker, what: `must revise ${part}` }];
    case 'drop': {
      const what = `drops ${worker}${event.machine === undefined ? '' : ` on ${event.machine}`}`;
      return [{ kind: 'replacement', who: requester, what, detail: cause, isFault: true }];
    }
    case 'end':
      return event.cause === 'done'
        ? [{ kind: 'outcome', who: requester, what: 'has all results' }]
        : [{ kind: 'outcome', who: requester, what: 'gives up', detail: cause, isFault: true }];
    case 'absent':
      return [
        {
          kind: 'ballot',
          who: requester,
          what: `cannot reach ${listMissing(event)} for a vote`,
          isFault: true,
        },
      ];
    case 'undecided':
      return [
        {
          kind: 'outcome',
          who: requester,
          what: 'takes the vote as undecided',
          detail: cause,
          isFault: true,
        },
      ];
    case 'usage':
      return event.usage ? [describeUsage(event.usage, requester)] : [];
    case 'reactions': {
      const what = event.text
        ? `may be in a loop of ${event.text}`
        : `has reacted with ${reactionAlarm.calls} LLM calls in ten minutes`;
      return [{ kind: 'outcome', who: requester, what, detail: 'no budget stops it', isFault: true }];
    }
    // A later release may log other steps.
    default:
      return [];
  }
}

function describeUsage(
  { unknown, unknownCount, ...spent }: WorkStep['usage'] & object,
  who: string,
): Sentence {
  const more = unknownCount > unknown.length ? ` and ${unknownCount - unknown.length} more` : '';
  const detail =
    unknownCount > 0 ? `the spending of ${unknown.join(', ')}${more} is not fully known` : undefined;
  return { kind: 'outcome', who, what: `has caused ${describeSpent(spent)}`, detail };
}

function describeBids(event: WorkEvent, requester: string): readonly Sentence[] {
  const { bids = [], bidCount = 0, text } = event;
  const forPart = text === undefined ? '' : ` for "${text}"`;
  const sentences: Sentence[] = bids.map((bid) => ({
    kind: 'bid',
    who: nameIn(event, bid.agent),
    what: `bids ${bid.confidence.toFixed(2)}${forPart}`,
    detail: explainBid(bid),
  }));

  if (bidCount > bids.length) {
    const what = `gets ${countOf(bidCount - bids.length, 'more bid')}${forPart}`;
    sentences.push({ kind: 'bid', who: requester, what, detail: 'none with a higher score' });
  }
  const { declined = [], declinedCount = 0 } = event;
  for (const did of declined) {
    sentences.push({ kind: 'bid', who: nameIn(event, did), what: `declines to bid${forPart}` });
  }
  if (declinedCount > declined.length) {
    const what = `gets no bid${forPart} from ${countOf(declinedCount - declined.length, 'more agent')}`;
    sentences.push({ kind: 'bid', who: requester, what, detail: 'they decline' });
  }

  const missing = listMissing(event);
  if (missing !== '') {
    sentences.push({ kind: 'bid', who: requester, what: `gets no answer from ${missing}`, isFault: true });
  }
  return sentences;
}

function explainBid(bid: ReportedBid): string {
  const { reputation, rating, passRate, price, score, handicap, timeMs, waitMs } = bid;
  return [
    reputation !== undefined && `reputation ${reputation.toFixed(2)}`,
    rating !== undefined && `rated ${rating.toFixed(2)}`,
    passRate !== undefined && `pass rate ${passRate.toFixed(2)}`,
    price !== undefined && `price ${price}`,
    `score ${score.toFixed(2)}`,
    timeMs !== undefined && `promises ${toSeconds(timeMs)}`,
    waitMs !== undefined && `busy for about ${toSeconds(waitMs)}`,
    handicap !== undefined && `goes last: ${handicap}`,
  ]
    .filter(Boolean)
    .join(', ');
}

function explainAward(event: WorkEvent): string | undefined {
  const { because, rule, score = 0, rivalScore = 0 } = event;
  const rivalName = nameIn(event, event.rival);
  const rival = rivalName === nameIn(event, event.worker) ? `another replica of ${rivalName}` : rivalName;
  const digits = [2, 3, 4].find((count) => score.toFixed(count) !== rivalScore.toFixed(count)) ?? 2;
  const scores = `${score.toFixed(digits)} against ${rivalScore.toFixed(digits)} for ${rival}`;
  const lead = `${rival} scores ${rivalScore > score ? 'higher' : 'the same'}`;
  const reasons: Record<AwardReason, string> = {
    'only-bid': 'the only eligible bid',
    'best-score': `the best ${rule === undefined ? '' : `${rule} `}score, ${scores}`,
    tie: `a tie with ${rival}`,
    'next-best': event.rival === undefined ? 'the only bidder left' : `the best score left, ${scores}`,
    'less-busy': `${lead}, but already has a part`,
    sooner: `${lead}, but is expected to finish later`,
    pair: `${lead}, but has done worse with the other members`,
    reputation: `${rival} scores higher, but within a team the better reputation goes first`,
    shared: `${rival} scores higher, but the members of a team share its parts`,
    'team-fit': `${rival} scores higher, but the team's budget, size or history left it out`,
  };
  return because && reasons[because];
}
