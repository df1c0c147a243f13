/**
 * Gives parts to a winner of release 0.12.0 that bids by mail, because only its team protocol gives it `work.space`. The winner gets a roster in which it is the only member. It awards each listed item to itself, so the
 * auction still decides who works. All winners share the coalition's space.
 */

import { replyMs } from '../../../protocol/auction/index.ts';
import type { MessageId } from '../../../protocol/brand.ts';
import type { Amount } from '../../../protocol/budget/amount.ts';
import { addPayer, type CallErrorKind, callMark, writeTerms } from '../../../protocol/calls/index.ts';
import { type Invite, teamSkillsMax, type WorkItem } from '../../../protocol/coalition/index.ts';
import type { Result } from '../../../protocol/contract-net/index.ts';
import { lostAfterMs } from '../../../protocol/machines/liveness.ts';
import type { Draft } from '../../../protocol/messages.ts';
import { readWork, writeInvite, writeReview } from '../../../protocol/work/index.ts';
import { failureOf } from '../../calls/index.ts';
import { type Delivered, makeId, waitFor } from '../../connection/index.ts';
import { fromContent, toContent } from '../calling/call-by-mail.ts';
import type { SkillReplica } from '../calling/directory.ts';
import { type Auction, headOf } from './auction.ts';
import type { OpenPart } from './open-part.ts';

interface RunInit {
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
  readonly onStarted: () => void;
}

interface OpenItem {
  readonly item: WorkItem;
  isStarted: boolean;
  /** It counts once the member's own award has arrived, which a gate may hold. */
  result?: Result;
  start(): void;
  finish(result: Result): void;
  fail(kind: CallErrorKind, message: string): void;
}

/** A member sends three heartbeats in this time. */
export const seatLeaseMs = 5_000;
/** Longer than a stall that must make no part run twice. */
export const quietMsMax = lostAfterMs + seatLeaseMs;
/** The longest delay of the platform's timers. A part's deadline limits its time. */
const unlimitedMs = 2 ** 31 - 1;

export class MailSeat {
  readonly #auction: Auction;
  readonly #worker: SkillReplica;
  readonly #endsAt: number;
  readonly #grant: Amount;
  readonly #open = new Map<string, OpenItem>();
  /** The tasks of all parts that it has had. */
  readonly #given = new Set<MessageId>();
  /** The latest items that have ended. A roster that lists them as accepted stops their work. */
  #closed: readonly WorkItem[] = [];
  #version = 0;
  #isMember = false;
  #invitation: string | undefined;
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(auction: Auction, worker: SkillReplica, cost: Amount, endsAt: number) {
    this.#endsAt = endsAt;
    this.#auction = auction;
    this.#worker = worker;
    // A seat's time is one sum for all its items, so the requester enforces each promise.
    this.#grant = { ...cost, timeMs: unlimitedMs };

    const { agent, space } = auction;
    space.untilClosed(agent.on('message', (message) => this.#receive(message)));
    space.untilClosed(agent.on('receipt', (receipt) => this.#noteReceipt(receipt.level, receipt.ids)));
    space.untilClosed(() => clearTimeout(this.#timer));
  }

  async run(
    { task: first, label, skill, input }: OpenPart,
    { timeoutMs, signal, onStarted }: RunInit,
  ): Promise<unknown> {
    const { agent } = this.#auction;
    const { did, name, readsText } = this.#worker;
    // A member never does an accepted item again, so a part that returns to it is a new item.
    const task = this.#given.has(first) ? makeId() : first;
    this.#given.add(first);
    const content = await toContent(agent, `The input of ${skill.name}`, input, readsText);

    const result = await waitFor<Result>({ signal }, (finish, reject) => {
      let timer: ReturnType<typeof setTimeout> | undefined;
      const fail: OpenItem['fail'] = (kind, message) =>
        reject(failureOf(name, skill.name, { kind, message }));
      const start = () => {
        timer = setTimeout(fail, timeoutMs, 'deadline', `it took more than ${timeoutMs} ms`);
        onStarted();
      };
      this.#open.set(task, { item: { task, skill: label, content }, isStarted: false, start, finish, fail });
      if (this.#isMember || this.#invitation === undefined) this.#sendRoster();
      return [() => clearTimeout(timer), () => this.#close(task)];
    });
    if (!result.complete) {
      throw failureOf(name, skill.name, { kind: 'failed', message: 'it ran out of budget' });
    }

    const { value, error } = await fromContent(agent, result.content, did);
    if (error !== undefined) throw failureOf(name, skill.name, error, value);
    return value;
  }

  #receive(message: Delivered): void {
    const received = message.from === this.#worker.did ? readWork(message) : undefined;
    // A defined agent sends the reason of a failure outside the space.
    if (received?.type === 'failure') {
      this.#open.get(received.body.task)?.fail('failed', received.body.reason);
    }
    if (received?.space !== this.#auction.id) return;

    if (received.type === 'decline') {
      const { reason } = received.body;
      const isRefusal = !this.#isMember && reason === 'stopping';
      return isRefusal ? this.#failAll('denied', 'it is stopping') : this.#failAll('failed', reason);
    }
    if (received.type === 'accept' && !this.#isMember) this.#admit();
    if (this.#isMember) this.#expectHeartbeat();
    if (received.type !== 'award' && received.type !== 'result') return;

    const open = this.#open.get(received.body.task);
    if (open === undefined) return;
    if (received.type === 'result') open.result = received.body;
    else if (!open.isStarted) {
      open.isStarted = true;
      open.start();
    }
    if (open.isStarted && open.result !== undefined) open.finish(open.result);
  }

  #admit(): void {
    this.#isMember = true;
    if (this.#open.size > 0) this.#sendRoster();
  }

  /** An agent on the raw protocol may ignore an invitation. */
  #noteReceipt(level: string, ids: readonly string[]): void {
    if (this.#isMember || !ids.includes(this.#invitation!)) return;
    if (level === 'dead') this.#failAll('denied', 'its invitation was not delivered');
    if (level !== 'delivered') return;

    const giveUp = () => this.#failAll('overloaded', 'it did not answer its invitation');
    this.#timer = setTimeout(giveUp, replyMs + this.#auction.travelMs);
  }

  /** A member that has restarted is online, but has forgotten its seat. */
  #expectHeartbeat(): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => {
      if (this.#auction.agent.isUp) this.#failAll('unknown', 'it sends no heartbeats');
      this.#expectHeartbeat();
    }, quietMsMax + this.#auction.travelMs);
  }

  #failAll(kind: CallErrorKind, message: string): void {
    this.#invitation = undefined;
    for (const open of [...this.#open.values()]) open.fail(kind, message);
  }

  #close(task: MessageId): void {
    const { item, result } = this.#open.get(task)!;
    this.#open.delete(task);
    if (!this.#isMember || this.#auction.signal.aborted) return;

    this.#closed = [...this.#closed, { task, skill: item.skill }].slice(-teamSkillsMax);
    if (result === undefined) this.#sendRoster();
    else this.#send(writeReview({ of: task, fencing: result.fencing, verdict: 'accept' }));
  }

  #sendRoster(): void {
    const { agent, id, goal, travelMs, space } = this.#auction;
    const { did } = this.#worker;
    const open = [...this.#open.values()].map(({ item }) => item);
    const items = open.length > 0 ? open : this.#closed.slice(-1);
    const member = { agent: did, skills: items.map(({ skill }) => skill), context: 0, reputation: 0 };
    this.#version += 1;

    const body: Invite = {
      coalition: id,
      goal,
      items,
      version: this.#version,
      asker: agent.did,
      ...(this.#isMember ? { term: 1, coordinator: did, members: [member] } : { term: 0, members: [] }),
      accepted: this.#closed.map(({ task }) => task),
      grant: this.#grant,
      depth: 0,
      leaseMs: seatLeaseMs + travelMs,
      itemMs: unlimitedMs,
      endsAt: Math.max(this.#endsAt, this.#auction.endsAt),
    };
    space.noteInvited(did);
    this.#invitation = this.#send(writeInvite(body));
  }

  #send(draft: Draft): string {
    const { agent, id: space } = this.#auction;
    const { credential, traceparent: trace, terms } = headOf(this.#auction, { fencing: 1 });
    const facts = JSON.parse(
      JSON.stringify({ checked: true, credential, trace, ...writeTerms(terms, agent.did) }),
    );
    const id = makeId();
    const message = { ...draft, id, to: this.#worker.did, space, ext: { ...draft.ext, [callMark]: facts } };

    agent
      .send(addPayer(message, terms.payer))
      .catch((error: unknown) => this.#failAll('denied', String(error)));
    return id;
  }
}
