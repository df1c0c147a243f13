/** Forwards local agents' queue requests to the Raft leader, and retries them until the leader responds. */
import * as z from 'zod';
import { toHex } from '../../../protocol/bytes.ts';
import { type ErrorCode, errorTable, type Refusal } from '../../../protocol/errors.ts';
import type { EdgeMessageOf } from '../../../protocol/messages.ts';
import type { QueueRole } from '../../../protocol/queue/index.ts';
import { type KeeperGroup, nameOfKeeper, readLine } from '../../../protocol/raft/index.ts';
import type { PeerCore } from '../core/index.ts';
import { type LocalAgent, sendError } from '../presence/index.ts';
import { writeCallLine } from './call-reader.ts';

interface Pending {
  readonly agent: LocalAgent;
  readonly link: LocalAgent['link'];
  readonly role: QueueRole;
  readonly message: EdgeMessageOf<'queue'>;
  readonly length: number;
  readonly sinceMs: number;
  /** How long the leader may hold the request as a long poll. */
  readonly waitMs: number;
  sendAtMs: number;
  hasRecovered?: boolean;
}

const answerSchema = z.object({
  id: z.string(),
  items: z.custom<unknown[]>(Array.isArray).optional(),
  next: z.string().optional(),
  finishMayClaim: z.boolean().optional(),
  refusal: z.object({ code: z.string(), message: z.string(), path: z.string() }).optional(),
});

/** Shorter than the client's 15 s request timeout. */
const giveUpMs = 13_000;
const recoverMs = 10_000;
const resendMs = 1_500;
/** How long a request waits to be batched with others. Heuristic: a few event-loop turns of a busy agent. */
const gatherMs = 5;
/** Maximum total size of pending requests, in characters. */
const pendingLengthMax = 32 * 1024 * 1024;
const pendingOverhead = 1_024;

export const missingWorkStore = {
  what: 'Jobs and queues are stored in NATS, but no running node has the setting `workStore` and can reach NATS.',
  todo: 'Restart the nodes with --work-store, and save that setting as docs/work-store.md describes.',
} as const;

const turnedAway: Refusal = {
  code: 'AMP-2013',
  message:
    'This node has not been admitted to its mesh: the other nodes end its connections. Nothing was stored.',
  path: '',
};
const notConnected = 'This node is not connected to its mesh';

/** Why a node that has bootstrap addresses is not connected to any other node. */
export type Isolation = 'turned-away' | 'unreachable';

export interface CallRelayParts {
  readonly findStoreProblem: () => string | undefined;
  readonly findIsolation: () => Isolation | undefined;
  readonly hasWorkStore: boolean;
}

export class CallRelay {
  readonly #core: PeerCore;
  readonly #pending = new Map<string, Pending>();
  readonly #due = new Set<string>();
  readonly #parts: CallRelayParts;
  readonly #prefix: string;
  #count = 0;
  #length = 0;
  #sentTo = '';
  /** Number of responses since the last packet to the leader. */
  #answeredCount = 0;

  constructor(core: PeerCore, parts: CallRelayParts) {
    this.#parts = parts;
    this.#core = core;
    this.#prefix = toHex(core.rng.bytes(8));
  }

  get isIdle(): boolean {
    return this.#pending.size === 0;
  }

  add(agent: LocalAgent, role: QueueRole, message: EdgeMessageOf<'queue'>): void {
    const length = JSON.stringify(message).length + pendingOverhead;
    if (this.#length + length > pendingLengthMax)
      return sendError(
        agent,
        { code: 'AMP-2007', message: 'Too many requests are waiting at this node.', path: '' },
        message.request,
      );
    const id = `${this.#prefix}-${++this.#count}`;
    const sinceMs = this.#core.clock.nowMs();
    const waitMs = Number(message.with?.waitMs ?? 0);
    this.#pending.set(id, {
      agent,
      link: agent.link,
      role,
      message,
      length,
      sinceMs,
      waitMs,
      sendAtMs: sinceMs,
    });
    this.#length += length;
    this.#due.add(id);
  }

  /** When to send the next batch. Agents answered together usually ask again together, so the first waits briefly. */
  get gatherUntilMs(): number {
    const [first] = this.#due;
    if (first === undefined || this.#due.size >= this.#answeredCount) return 0;
    return this.#pending.get(first)!.sendAtMs + gatherMs;
  }

  /** Returns the request lines that are due, or all pending ones if the leader has changed. */
  drain({ id: group, term }: KeeperGroup, atMs: number): readonly string[] {
    const ids = this.#sentTo === `${group} ${term}` ? [...this.#due] : [...this.#pending.keys()];
    this.#sentTo = `${group} ${term}`;
    this.#due.clear();
    if (ids.length > 0) this.#answeredCount = 0;
    return ids.map((id) => {
      const pending = this.#pending.get(id)!;
      const { agent, role, message, sinceMs, waitMs } = pending;
      pending.sendAtMs = atMs + resendMs + (atMs - sinceMs) / 2;
      const rest =
        waitMs === 0 ? {} : { with: { ...message.with, waitMs: Math.max(0, sinceMs + waitMs - atMs) } };
      return writeCallLine(id, { role, attachment: agent.attachment }, { ...message, ...rest });
    });
  }

  receiveAnswer(line: string, { keepers, leader, external }: KeeperGroup): void {
    const answer = readLine(answerSchema, line);
    if (answer === undefined) return this.#core.countIgnored('keepers', 'bad-answer');
    const { id, items = [], next, finishMayClaim, refusal } = answer;
    if (refusal !== undefined) {
      const code = Object.hasOwn(errorTable, refusal.code) ? (refusal.code as ErrorCode) : 'AMP-1005';
      return this.#refuse(id, { ...refusal, code });
    }
    const pending = this.#remove(id);
    if (pending === undefined) return;
    this.#answeredCount += 1;
    const { request, do: what } = pending.message;
    const isOnlyCopy =
      keepers.length === 1 && external === undefined && this.#parts.findIsolation() !== undefined;
    const warning = isOnlyCopy
      ? `${notConnected}, so only this node holds these jobs and tasks until it connects. Run "ampmesh doctor".`
      : undefined;
    const explain = { keeperCount: keepers.length, next, leader, external, finishMayClaim, warning };
    pending.link?.send(
      JSON.stringify({ type: 'found', request, what, items, complete: next === undefined, explain }),
    );
  }

  /** Schedules retries and fails timed-out requests. Returns true if a request is overdue. */
  tick(group: KeeperGroup | undefined, atMs: number): boolean {
    // Such a node must not start a group of its own, because the mesh may never get its tasks.
    const isTurnedAway = group === undefined && this.#parts.findIsolation() === 'turned-away';
    let isOverdue = group?.leader === undefined && !this.isIdle;
    for (const [id, { message, sinceMs, waitMs, sendAtMs }] of this.#pending) {
      isOverdue ||= atMs > sinceMs + waitMs + resendMs;
      // A worker keeps waiting, so that it starts when the node is invited.
      if (isTurnedAway && message.do !== 'claim') this.#refuse(id, turnedAway);
      else if (atMs >= sinceMs + giveUpMs)
        this.#refuse(id, { code: 'AMP-2001', message: this.#explain(group), path: '' });
      else if (atMs >= sendAtMs) this.#due.add(id);
    }
    return isOverdue && !isTurnedAway;
  }

  /** True, once for each `recover` request, if no leader has answered it. A working Raft group is never abandoned. */
  takeDueRecovery(atMs: number): boolean {
    const due = [...this.#pending.values()].filter(
      ({ message, sinceMs, hasRecovered }) =>
        message.do === 'recover' && !hasRecovered && atMs - sinceMs > recoverMs,
    );
    for (const pending of due) pending.hasRecovered = true;
    return due.length > 0;
  }

  /** Drops an agent's pending requests. Returns true if it had any. */
  forget(agent: string): boolean {
    const ids = [...this.#pending].filter(([, pending]) => pending.agent.did === agent);
    for (const [id] of ids) this.#remove(id);
    return ids.length > 0;
  }

  #explain(group: KeeperGroup | undefined): string {
    const problem = this.#parts.findStoreProblem();
    if (problem !== undefined && (group === undefined || group.external !== undefined))
      return `The work store cannot be used. ${problem}`;
    if (group === undefined)
      return this.#parts.findIsolation() === undefined
        ? 'No node that may store jobs and queues answers. The settings `keepers` and `neverKeeper` choose those nodes.'
        : `${notConnected}, so it cannot reach the jobs and queues.`;
    if (group.isMigrating) return 'Jobs and queues are stopped for a migration (ampmesh queue migrate).';
    if (group.external !== undefined)
      return this.#parts.hasWorkStore
        ? 'No node that can reach the work store answers.'
        : `${missingWorkStore.what} ${missingWorkStore.todo}`;
    const near = [this.#core.self, ...this.#core.transport.peers()];
    const missed = group.keepers
      .filter((node) => !near.includes(node))
      .map((node) => nameOfKeeper(group, node));
    const named = missed.length === 0 ? '' : `; out of reach: ${missed.join(', ')}`;
    return `Jobs and queues need a majority of the ${group.keepers.length} nodes that store them, but too few answer${named}. Start the missing nodes, or follow "Lost quorum" in docs/runbooks.md.`;
  }

  #refuse(id: string, refusal: Refusal): void {
    const pending = this.#remove(id);
    if (pending !== undefined && pending.agent.link === pending.link)
      sendError(pending.agent, refusal, pending.message.request);
  }

  #remove(id: string): Pending | undefined {
    const pending = this.#pending.get(id);
    this.#pending.delete(id);
    this.#due.delete(id);
    this.#length -= pending?.length ?? 0;
    return pending;
  }
}
