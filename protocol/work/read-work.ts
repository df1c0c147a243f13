/** Reads a work message. It uses the full `terms` if present, and else fills in defaults, so that simple agents can bid and work. */

import * as z from 'zod';
import type { Did, MessageId, Sha256 } from '../brand.ts';
import { type Amount, amountSchema, nothing } from '../budget/amount.ts';
import { type Bid, bidsPerCallMax, type Cfp, noBid, offerSchema } from '../contract-net/bodies.ts';
import { type DeliveredWithClock, toLocalTime } from '../machines/clocks.ts';
import * as f from '../message-fields.ts';
import type { Envelope, EnvelopeOf } from '../messages.ts';
import { toAmount, toCeiling, toMicros } from './convert-budgets.ts';
import { type IncomingWork, type OutgoingWork, offerMark, workMark } from './work-messages.ts';

/** Default lease and overall deadline (`plainWorkMs`) for a call without `terms`, in ms. Heuristic values. */
const plainLeaseMs = 60_000;
const plainWorkMs = 3_600_000;
const statedOffer = offerSchema.pick({ cost: true, quality: true });

/** The extra fields of a brief report, stored under {@link workMark}. */
const restSchema = z.object({
  spent: amountSchema.optional(),
  complete: z.boolean().optional(),
  reason: f.line.optional(),
});

/**
 * Parses a validated envelope, or returns `undefined` if it is not about work. A plain bid covers the `called`
 * skills that it names, or else the skills that its sender has `announced`.
 */
export function readWork(
  message: Envelope & DeliveredWithClock,
  called: readonly string[] = [],
  announced = called,
): IncomingWork | undefined {
  const said = readWorkBody(message, called, announced);
  if (said === undefined) return undefined;
  const takesBrief = restSchema.safeParse(message.ext?.[workMark]).success;
  const hasTerms = 'terms' in message && message.terms !== undefined;
  return {
    ...withLocalTimes(said, message),
    id: message.id as MessageId,
    from: message.from as Did,
    space: message.space as MessageId | undefined,
    isPlain: !takesBrief && !hasTerms,
  };
}

/** Converts the deadlines of a request to the receiver's clock. */
function withLocalTimes(said: OutgoingWork, message: DeliveredWithClock): OutgoingWork {
  if (message.delivery?.clockAheadMs === undefined || said.type !== 'cfp') return said;

  const { deadlineAt, endsAt, openUntil } = said.body;
  const times = {
    deadlineAt: toLocalTime(message, deadlineAt),
    endsAt: toLocalTime(message, endsAt),
    ...(openUntil !== undefined && { openUntil: toLocalTime(message, openUntil) }),
  };
  return { ...said, body: { ...said.body, ...times } };
}

function readWorkBody(
  message: Envelope,
  called: readonly string[],
  announced: readonly string[],
): OutgoingWork | undefined {
  const task = 'task' in message ? (message.task as MessageId) : undefined;
  switch (message.type) {
    case 'cfp':
      return { type: 'cfp', body: message.terms ?? readCall(message) };
    case 'bid':
      return { type: 'bid', body: message.terms ?? readBid(message, called, announced) };
    case 'refuse':
      return { type: 'refuse', body: { task: task!, reason: message.reason } };
    case 'award': {
      const { fencing, to } = message;
      const plain = { task: task!, fencing, winner: to as Did, bid: noBid, bids: [], grant: nothing };
      return { type: 'award', body: message.terms ?? plain };
    }
    case 'decline':
      return { type: 'decline', body: { task: task!, fencing: message.fencing, reason: message.reason } };
    case 'progress':
      return { type: 'progress', body: { task: task!, fencing: message.fencing, share: message.share ?? 0 } };
    case 'result': {
      const { fencing, content, spent } = message;
      const rest = restSchema.safeParse(message.ext?.[workMark]).data ?? {};
      const { complete = true, reason } = rest;
      const end = { spent: rest.spent ?? toAmount(spent), complete, ...(reason && { reason }) };
      return { type: 'result', body: message.terms ?? { task: task!, fencing, content, ...end } };
    }
    case 'failure': {
      const { fencing, reason, spent } = message;
      return {
        type: 'failure',
        body: message.terms ?? { task: task!, fencing, reason, spent: toAmount(spent) },
      };
    }
    case 'accept':
      return message.terms && { type: 'accept', body: message.terms };
    default:
      return undefined;
  }
}

function readCall(call: EnvelopeOf<'cfp'>): Cfp {
  const { task, content, deadlineAt, criteria, skills = [], minConfidence = 0, budget } = call;
  return {
    task: task as MessageId,
    content,
    skills,
    minConfidence,
    deadlineAt,
    leaseMs: plainLeaseMs,
    criteria: criteria === undefined ? { rule: 'quality' } : { rule: 'weighted', weights: criteria },
    ceiling: toCeiling(budget),
    bidsMax: bidsPerCallMax,
    endsAt: deadlineAt + plainWorkMs,
  };
}

/** Reads a bid without `terms`, using its confidence as its expected quality. */
function readBid(bid: EnvelopeOf<'bid'>, called: readonly string[], announced: readonly string[]): Bid {
  const { confidence, cost = 0, timeMs = 0, content, seal } = bid;
  const task = bid.task as MessageId;
  if (seal !== undefined) return { task, seal: seal as Sha256 };
  const plan = content === undefined ? {} : { plan: content };
  const price: Amount = { tokens: 0, moneyMicros: toMicros(cost), timeMs };
  const listed = bid.ext?.skills;
  const skills = called.filter((skill) => (Array.isArray(listed) ? listed : announced).includes(skill));
  const stated = statedOffer.safeParse(bid.ext?.[offerMark]).data;
  return { task, offer: { cost: price, quality: confidence, ...stated, confidence, skills, ...plan } };
}
