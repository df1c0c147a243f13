/**
 * Converts a work message into the input form of the state machines in `contract-net/`, `coalition/` and `handoff/`. It
 * uses the full `terms` if present. For a plain message without them it fills in defaults, so that simple agents can
 * also bid, work and hand off.
 */

import * as z from 'zod';
import type { Did, MessageId, Sha256 } from '../brand.ts';
import { type Amount, amountMax, amountSchema, type Ceiling, mapAmount, nothing } from '../budget/amount.ts';
import { type Bid, bidsPerCallMax, type Cfp, noBid } from '../contract-net/bodies.ts';
import type { Handoff } from '../handoff/bodies.ts';
import { type DeliveredWithClock, toLocalTime } from '../machines/clocks.ts';
import * as f from '../message-fields.ts';
import type { Budget, Envelope, EnvelopeOf } from '../messages.ts';
import { type IncomingWork, microsPerUnit, type OutgoingWork, workMark } from './work-messages.ts';

/** Default lease and overall deadline (`plainWorkMs`) for a call without `terms`, in ms. Heuristic values. */
const plainLeaseMs = 60_000;
const plainWorkMs = 3_600_000;
/** An `accept` without `terms` applies to the newest team version, whatever its number. */
const newestVersion = 1_000_000_000;

/** The extra fields of a brief report, stored under {@link workMark}. */
const restSchema = z.object({
  spent: amountSchema.optional(),
  complete: z.boolean().optional(),
  reason: f.line.optional(),
});

/**
 * Parses a validated envelope, or returns `undefined` if it is not about work. A plain bid covers those of the `called`
 * skills that it names, or else those that its sender has `announced`.
 */
export function readWork(
  message: Envelope & DeliveredWithClock,
  called: readonly string[] = [],
  announced = called,
): IncomingWork | undefined {
  const said = readWorkBody(message, called, announced);
  if (said === undefined) return undefined;
  const takesBrief = restSchema.safeParse(message.ext?.[workMark]).success;
  return {
    ...withLocalTimes(said, message),
    id: message.id as MessageId,
    from: message.from as Did,
    space: message.space as MessageId | undefined,
    isPlain: !takesBrief && !('terms' in message && message.terms !== undefined),
    takesBrief,
  };
}

/** Converts the deadlines of a request to the receiver's clock. */
function withLocalTimes(said: OutgoingWork, message: DeliveredWithClock): OutgoingWork {
  if (message.delivery?.clockAheadMs === undefined) return said;
  if (said.type === 'invite')
    return { ...said, body: { ...said.body, endsAt: toLocalTime(message, said.body.endsAt) } };
  if (said.type === 'handoff')
    return { ...said, body: { ...said.body, answerBy: toLocalTime(message, said.body.answerBy) } };
  if (said.type !== 'cfp') return said;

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
    case 'progress': {
      const { fencing, share = 0, content } = message;
      const said = content === undefined ? {} : { content };
      return { type: 'progress', body: { task: task!, fencing, share, ...said } };
    }
    case 'partial': {
      const { fencing, content } = message;
      return { type: 'partial', body: message.terms ?? { task: task!, fencing, content } };
    }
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
    case 'cancel':
      return { type: 'cancel', body: message.terms ?? { task: task!, reason: 'withdrawn' } };
    default:
      return readTeamMessage(message);
  }
}

function readTeamMessage(message: Envelope): OutgoingWork | undefined {
  const coalition = message.space as MessageId | undefined;
  switch (message.type) {
    case 'invite':
      // An invitation without `terms` is only for reading or discussion, not for work.
      return message.terms === undefined ? undefined : { type: 'invite', body: message.terms };
    case 'accept':
      if (message.terms !== undefined) return { type: 'accept', body: message.terms };
      return coalition && { type: 'accept', body: { coalition, version: newestVersion } };
    case 'review': {
      const { of, verdict, content } = message;
      const said = content === undefined ? {} : { content };
      // Without a fencing token a review can only accept, because a change request must name one specific result.
      const plain = { of: of as MessageId, fencing: 0, verdict, ...said };
      return { type: 'review', body: message.terms ?? plain };
    }
    case 'dissolve': {
      const { reason, outcome } = message;
      const said = outcome === undefined ? {} : { outcome };
      return coalition && { type: 'dissolve', body: { coalition, reason, ...said } };
    }
    case 'handoff':
      return { type: 'handoff', body: message.terms ?? readHandoff(message) };
    case 'handoff_response': {
      const { task, accepted, reason } = message;
      const why = reason === undefined ? {} : { reason };
      const answer = accepted ? 'accept' : 'refuse';
      // A plain response names only the task. The agent that offered it knows which handoff is meant.
      const plain = { task: task as MessageId, handoff: task as MessageId, answer, ...why } as const;
      return { type: 'handoff_response', body: message.terms ?? plain };
    }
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
  return { task, offer: { cost: price, quality: confidence, confidence, skills, ...plan } };
}

/** A handoff without `terms` is on offer until its message expires. */
function readHandoff(handoff: EnvelopeOf<'handoff'>): Handoff {
  const { id, from, task, content, full = true, at, ttlMs } = handoff;
  return {
    task: task as MessageId,
    handoff: id as MessageId,
    content,
    full,
    entries: [],
    path: [from as Did],
    fencing: 1,
    grant: nothing,
    answerBy: at + ttlMs,
  };
}

/** Converts a message's budget into ledger units. */
export function toCeiling({ tokens, money, timeMs }: Budget = {}): Ceiling {
  return {
    ...(tokens === undefined ? {} : { tokens }),
    ...(money === undefined ? {} : { moneyMicros: toMicros(money.amount) }),
    ...(timeMs === undefined ? {} : { timeMs }),
  };
}

export function toAmount(budget: Budget | undefined): Amount {
  const said = toCeiling(budget);
  return mapAmount((kind) => said[kind] ?? 0);
}

function toMicros(money: number): number {
  return Math.min(amountMax, Math.round(money * microsPerUnit));
}
