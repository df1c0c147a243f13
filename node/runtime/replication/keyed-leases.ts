/**
 * Renews the leases of calls with a key for workers whose event loop is blocked. An open connection from the node's own
 * host shows that the worker lives, because the operating system closes it when the process ends. A worker on
 * another host sends heartbeats from a thread. The leader sees an ordinary `renew`, and refuses it after the call's
 * deadline or cancellation.
 */

import { toHex } from '../../../protocol/bytes.ts';
import { type ErrorName, isCodeNamed } from '../../../protocol/errors.ts';
import type { EdgeMessageOf } from '../../../protocol/messages.ts';
import type { Clock, Rng } from '../../../protocol/ports.ts';
import { isStateQueue, type QueueRequest } from '../../../protocol/queue/requests.ts';
import {
  defaultSettingsOf,
  type ReportAnswer,
  type TaskClaimed,
} from '../../../protocol/queue/task-record.ts';
import type { LocalAgent } from '../presence/index.ts';
import type { RelayAnswer } from './call-relay.ts';

type QueueMessage = EdgeMessageOf<'queue'>;
type Attempt = Pick<TaskClaimed, 'id' | 'fencing'>;
type OnAnswer = (answer: RelayAnswer) => void;
type Submit = (agent: LocalAgent, message: QueueMessage, onAnswer: OnAnswer) => void;

interface Lease {
  readonly agent: LocalAgent;
  readonly renewal: QueueMessage;
  readonly leaseMs: number;
  renewedAtMs: number;
}

/** Workers renew after a third of the lease, so the node sends nothing for a responsive worker. */
const renewAfterShare = 0.4;
/** The keepers have no majority or are busy, so the lease may still be valid. */
const transient: readonly ErrorName[] = ['no-majority', 'keepers-busy'];
/** Heuristic: far more than the agents of one host run at once. Further leases are renewed only by their workers. */
const leasesMax = 100_000;

/** Workers send one each second. */
const heartbeatLifeMs = 2_500;

export class KeyedLeases {
  readonly #clock: Clock;
  readonly #submit: Submit;
  readonly #leases = new Map<string, Lease>();
  readonly #rng: Rng;
  /** By the DID of a worker on another host. */
  readonly #heartbeats = new Map<string, { readonly id: string; atMs: number }>();

  constructor({ clock, rng }: { readonly clock: Clock; readonly rng: Rng }, submit: Submit) {
    this.#rng = rng;
    this.#clock = clock;
    this.#submit = submit;
  }

  get isIdle(): boolean {
    return this.#leases.size === 0;
  }

  /** Observes an agent's request. If it can begin or end a lease, returns a function that must get the answer. */
  observe(agent: LocalAgent, message: QueueMessage, request: QueueRequest): OnAnswer | undefined {
    if (agent.link?.isSameHost === undefined || !isStateQueue(request.queue)) return undefined;

    const reports = listReports(request);
    if (reports === undefined) return undefined;

    // Tracking each renewal also finds the leases of a worker that has reconnected.
    if (request.do === 'renew') for (const attempt of reports) this.#track(agent, message, attempt);

    return (answer) => {
      for (const [index, attempt] of reports.entries()) {
        if (hasEnded(request.do, answer, index)) this.#leases.delete(keyOf(agent, message, attempt));
      }

      // Claimed tasks follow the answers to the reports. A repeated claim does not extend their leases.
      for (const task of (answer.items ?? []).slice(reports.length).filter(isClaimed)) {
        if (!this.#leases.has(keyOf(agent, message, task))) this.#track(agent, message, task);
        if (agent.link?.isSameHost === false) Object.assign(task, { heartbeat: this.#openHeartbeat(agent) });
      }
    };
  }

  /** Returns whether the id belongs to a connected worker. */
  noteHeartbeat(id: string): boolean {
    const known = this.#heartbeats.values().find((heartbeat) => heartbeat.id === id);
    if (known !== undefined) known.atMs = this.#clock.nowMs();
    return known !== undefined;
  }

  #openHeartbeat({ did }: LocalAgent): string {
    if (!this.#heartbeats.has(did)) {
      this.#heartbeats.set(did, { id: toHex(this.#rng.bytes(16)), atMs: -Infinity });
    }
    return this.#heartbeats.get(did)!.id;
  }

  #isAlive({ did, link }: LocalAgent, atMs: number): boolean {
    return (
      link?.isSameHost === true || atMs - (this.#heartbeats.get(did)?.atMs ?? -Infinity) < heartbeatLifeMs
    );
  }

  /** Renews the leases that their workers have not renewed in time. */
  tick(atMs: number): void {
    for (const [key, lease] of this.#leases) {
      if (atMs - lease.renewedAtMs < lease.leaseMs * renewAfterShare) continue;
      if (!this.#isAlive(lease.agent, atMs)) {
        if (atMs - lease.renewedAtMs > lease.leaseMs) this.#leases.delete(key);
        continue;
      }

      lease.renewedAtMs = atMs;
      this.#submit(lease.agent, lease.renewal, (answer) => {
        if (hasEnded('renew', answer, 0)) this.#leases.delete(key);
      });
    }
  }

  /** Lets the leases of a disconnected agent expire. */
  forget(agent: string): void {
    this.#heartbeats.delete(agent);
    for (const [key, lease] of this.#leases) if (lease.agent.did === agent) this.#leases.delete(key);
  }

  #track(agent: LocalAgent, message: QueueMessage, attempt: Attempt & { readonly leaseMs?: number }): void {
    const key = keyOf(agent, message, attempt);
    const known = this.#leases.get(key);
    if (known === undefined && this.#leases.size >= leasesMax) return;

    const { id, fencing } = attempt;
    this.#leases.set(key, {
      agent,
      renewal: { ...message, do: 'renew', with: { tasks: [{ id, fencing }] } },
      leaseMs: attempt.leaseMs ?? known?.leaseMs ?? defaultSettingsOf(message.queue!).leaseMs,
      renewedAtMs: this.#clock.nowMs(),
    });
  }
}

/** Returns the attempts that a worker's request reports on, or `undefined` for any other request. */
function listReports(request: QueueRequest): readonly Attempt[] | undefined {
  switch (request.do) {
    case 'claim':
      return [];
    case 'renew':
    case 'finish':
    case 'fail':
    case 'release':
      return request.with.tasks;
    case 'suspend':
      return request.with.tasks.some(({ keepsWorker }) => keepsWorker) ? undefined : request.with.tasks;
    default:
      return undefined;
  }
}

/** Whether the answer to the report at `index` ends its attempt. */
function hasEnded(verb: QueueRequest['do'], { refusal, items }: RelayAnswer, index: number): boolean {
  if (refusal !== undefined) return !isCodeNamed(refusal.code, ...transient);
  return verb !== 'renew' || (items?.[index] as ReportAnswer | undefined)?.refused !== undefined;
}

/** The relay does not validate the items of the leader's answer. */
function isClaimed(item: unknown): item is Attempt & Pick<TaskClaimed, 'leaseMs'> {
  const { id, fencing, leaseMs } = (item ?? {}) as Record<string, unknown>;
  return typeof id === 'string' && typeof fencing === 'number' && typeof leaseMs === 'number';
}

function keyOf({ did }: LocalAgent, { queue }: QueueMessage, { id, fencing }: Attempt): string {
  return `${did} ${queue} ${id} ${fencing}`;
}
