/**
 * The member side of coalitions: bids for places, and joins each team that invites this agent. See `team-seat.ts` for
 * membership and `seat-budget.ts` for its budget.
 */
import type { Did, MessageId } from '../../../protocol/brand.ts';
import { type Amount, fitsCeiling } from '../../../protocol/budget/index.ts';
import { type Invite, memberBucket } from '../../../protocol/coalition/index.ts';
import type { BidOffer, Cfp } from '../../../protocol/contract-net/index.ts';
import type { IncomingWork } from '../../../protocol/work/index.ts';
import { type Agent, type AgentStore, createMemoryStore, type Delivered } from '../../connection/index.ts';
import { considerCall, type OfferAnswer } from '../contract-net/contract-worker.ts';
import { createMessenger } from '../work-messenger.ts';
import { formCoalition } from './coalition.ts';
import { openSeatBudget } from './seat-budget.ts';
import { type Seat, type SeatHandler, serveSeat } from './team-seat.ts';

export interface CoalitionHandler extends SeatHandler {
  /** Returns a bid or a refusal. `undefined` sends no reply. */
  consider(call: Cfp, from: Did): OfferAnswer | Promise<OfferAnswer>;
}

export interface CoalitionService {
  /** Coalitions that this agent is in. */
  seats(): readonly {
    readonly coalition: MessageId;
    readonly isCoordinator: boolean;
    readonly term: number;
  }[];
  leave(coalition: MessageId, reason: string): void;
  /** Stop serving; with a store, serving again takes up what was open. */
  stop(): void;
}

/** Most concurrent team memberships of one agent, well above what it can work on. */
const seatsMax = 1_024;
const biddenMax = 1_024;

export function serveCoalitions(
  agent: Agent,
  handler: CoalitionHandler,
  init: {
    readonly store?: AgentStore;
    /** With so many seats, the agent leaves further ones to the requester's other bidders, if there are any. */
    readonly concurrencyMax?: number;
    /** @internal While this holds, the agent declines invitations, because it would never start their work. */
    readonly isStopping?: () => boolean;
  } = {},
): CoalitionService {
  const store = init.store ?? createMemoryStore();
  const voice = createMessenger(agent);
  const seats = new Map<MessageId, Seat>();
  /** Calls answered, so that a repeated one is answered the same. */
  const answered = new Set<string>();

  async function consider({ from, body }: IncomingWork<'cfp'>, { context }: Delivered): Promise<void> {
    const { task, deadlineAt, ceiling } = body;
    if (answered.has(`${from} ${task}`) || deadlineAt <= Date.now()) return;
    answered.add(`${from} ${task}`);
    if (answered.size > biddenMax) answered.delete(answered.values().next().value!);
    const offer =
      countSeats() >= seatsMax
        ? { refuse: 'busy' }
        : await considerCall(handler, { ...body, ...(context && { context }) }, from);
    if (offer === undefined) return;
    if ('refuse' in offer) voice.say(from, { type: 'refuse', body: { task, reason: offer.refuse } });
    else if (fitsCeiling(offer.cost, ceiling)) sendBid(from, task, offer);
    else voice.say(from, { type: 'refuse', body: { task, reason: 'over-budget' } });
  }

  /** The schema of a bid's terms is closed, so the confidence for each skill travels in `ext`. */
  function sendBid(
    to: Did,
    task: MessageId,
    { confidences, ...offer }: BidOffer & { confidences?: number[] },
  ): void {
    createMessenger(agent, { extOf: () => confidences && { confidences } }).say(to, {
      type: 'bid',
      body: { task, offer },
    });
  }

  /** A seat that was declined or left stays only to answer a repeated invitation, so it makes way. */
  function countSeats(): number {
    const ended = [...seats].filter(([, seat]) => seat.standing().phase === 'ended');
    const count = seats.size - ended.length;
    for (const [coalition, seat] of seats.size < seatsMax ? [] : ended) {
      seat.stop();
      seats.delete(coalition);
    }
    return count;
  }

  function takeSeat({ from, body: { coalition, grant } }: IncomingWork<'invite'>, { ext }: Delivered): void {
    const limit = ext?.hasReserves === true ? Math.min(seatsMax, init.concurrencyMax ?? seatsMax) : seatsMax;
    const isStopping = init.isStopping?.() === true;
    if (!isStopping && countSeats() < limit)
      return void seats.set(coalition, openSeat(coalition, from, grant));

    const body = { task: coalition, fencing: 1, reason: isStopping ? 'stopping' : 'busy' };
    createMessenger(agent, { space: coalition }).say(from, { type: 'decline', body });
  }

  const ending = agent.on('message', (message) => {
    const word = voice.hear(message);
    if (word?.type === 'cfp' && word.body.team !== undefined) void consider(word, message);
    const { space } = message;
    if (space === undefined || space === 'commons') return;
    const coalition = space as MessageId;
    const isNew = word?.type === 'invite' && word.from === word.body.asker && !seats.has(coalition);
    if (isNew && word.body.coalition === coalition) takeSeat(word, message);
    seats.get(coalition)?.hear(message);
  });

  function openSeat(coalition: MessageId, asker: Did, grant: Amount, saved?: string): Seat {
    return serveSeat({
      agent,
      handler,
      store,
      coalition,
      asker,
      saved,
      budget: openSeatBudget(store, coalition, grant),
      form: (inner) => formCoalition(agent, inner),
      onClose: () => seats.delete(coalition),
    });
  }

  for (const key of store.keys(memberBucket)) {
    const saved = store.load(memberBucket, key)!;
    const { roster } = JSON.parse(saved) as { readonly roster: Invite | null };
    // Teams that this agent asked for are resumed by `resumeCoalitions`.
    if (roster?.asker === agent.did) continue;
    const isOver = roster === null || roster.endsAt + roster.leaseMs <= Date.now();
    if (isOver) store.save(memberBucket, key, null);
    else seats.set(key as MessageId, openSeat(key as MessageId, roster.asker, roster.grant, saved));
  }
  for (const seat of seats.values()) seat.step({ type: 'recovered', atMs: Date.now() });

  return {
    seats: () =>
      [...seats].flatMap(([coalition, seat]) => {
        const { phase, coordinator, term } = seat.standing();
        return phase === 'member' ? [{ coalition, isCoordinator: coordinator === agent.did, term }] : [];
      }),
    leave: (coalition, reason) => seats.get(coalition)?.step({ type: 'leave', atMs: Date.now(), reason }),
    stop() {
      ending();
      for (const seat of seats.values()) seat.stop();
      seats.clear();
    },
  };
}
