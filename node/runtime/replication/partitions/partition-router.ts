/** Sends the requests of this node's agents to the partitions that the table names, and follows queues that move. */
import type { NodeId } from '../../../../protocol/brand.ts';
import { isCodeNamed } from '../../../../protocol/errors.ts';
import {
  isMoved,
  moved,
  type PartitionMessageOf,
  type QueueRoute,
} from '../../../../protocol/queue/partitions/index.ts';
import { type CallRelay, giveUpMs, type RelayAnswer } from '../call-relay.ts';
import { type PartitionParts, reportMs, sendMessage } from './parts.ts';
import type { RoutedCall } from './routed-call.ts';
import { SpreadQueue } from './spread-queue.ts';

export class PartitionRouter {
  readonly #parts: PartitionParts;
  /** The relay to the leader of the shared log. */
  readonly #shared: CallRelay;
  #routes = new Map<string, QueueRoute>();
  /** The queues that this node's agents have used. */
  readonly #queues = new Map<string, SpreadQueue>();
  readonly #byLog = new Map<string, readonly [SpreadQueue, number]>();
  readonly #calls = new Set<RoutedCall>();
  readonly #watchedAtMs = new WeakMap<SpreadQueue, number>();
  #nextTick = Promise.withResolvers<void>();
  usedAtMs = Number.NEGATIVE_INFINITY;

  constructor(parts: PartitionParts, shared: CallRelay) {
    this.#parts = parts;
    this.#shared = shared;
  }

  has(queue: string): boolean {
    return this.#routes.has(queue);
  }

  setRoutes(routes: readonly QueueRoute[]): void {
    this.#routes = new Map(routes.map((route) => [route.queue, route]));
    for (const [name, queue] of this.#queues) {
      const old = queue.links.route;
      const route = this.#routes.get(name);
      if (route?.set.id === old.set.id) {
        queue.links.route = route;
        for (const index of queue.links.logs.keys()) {
          if (route.partitions[index]?.term === old.partitions[index]?.term) continue;
          queue.claims.noteChange(index);
          this.#watchedAtMs.delete(queue);
        }
        continue;
      }
      this.#queues.delete(name);
      for (const log of queue.links.logs) this.#byLog.delete(log);
      queue.links.close();
      for (const index of queue.links.logs.keys()) queue.claims.noteChange(index);
      queue.claims.dealer.wakeAll();
    }
    this.#wakeSleepers();
  }

  /** `onAnswer` is not called if the agent disconnects first. */
  run(call: RoutedCall, onAnswer: (answer: RelayAnswer) => void): void {
    this.#calls.add(call);
    this.usedAtMs = call.sinceMs;
    void this.#route(call).then((answer) => this.#calls.delete(call) && onAnswer(answer));
  }

  hearAnswers(from: NodeId, log: string, lines: readonly string[]): void {
    const [queue, index = 0] = this.#byLog.get(log) ?? [];
    if (queue?.links.route.partitions[index]?.node === from) queue.links.hear(index, lines);
  }

  hearReady(from: NodeId, { logs }: PartitionMessageOf<'ready'>): void {
    for (const [log, priority] of logs) {
      const [queue, index = 0] = this.#byLog.get(log) ?? [];
      if (queue?.links.findNode(index) === from) queue.claims.dealer.hear(index, priority);
    }
  }

  /** Drops the calls of agents that have disconnected. `agent` is one of them, which may have no call. */
  forget(isGone: (call: RoutedCall) => boolean, agent?: string): void {
    const agents = new Set(agent === undefined ? [] : [agent]);
    for (const call of this.#calls) {
      if (!isGone(call)) continue;
      call.isGone = this.#calls.delete(call);
      agents.add(call.caller.attachment.agent);
    }
    for (const { links, claims } of this.#queues.values()) {
      for (const gone of agents) {
        links.forget(gone);
        claims.dealer.workers.delete(gone);
      }
    }
  }

  tick(atMs: number): void {
    for (const { links, claims } of this.#queues.values()) {
      links.tick(atMs);
      claims.dealer.tick(atMs);
    }
    this.#wakeSleepers();
  }

  /** Sends the requests that are due. Returns when the others will be. */
  sendCalls(atMs: number, deliver: PartitionParts['send']): number {
    let dueAtMs = Number.POSITIVE_INFINITY;
    for (const queue of this.#queues.values()) {
      this.#watch(queue, atMs);
      dueAtMs = Math.min(dueAtMs, queue.links.sendCalls(atMs, deliver));
    }
    return dueAtMs;
  }

  #watch(queue: SpreadQueue, atMs: number): void {
    const { links, claims } = queue;
    const workerCount = claims.dealer.workers.size;
    if (workerCount === 0) return void this.#watchedAtMs.delete(queue);
    if (atMs - (this.#watchedAtMs.get(queue) ?? -Infinity) < reportMs) return;
    this.#watchedAtMs.set(queue, atMs);
    for (const [node, logs] of Map.groupBy(links.logs, (_, index) => links.findNode(index))) {
      if (node !== undefined) sendMessage(this.#parts, node, { about: 'watch', logs, workerCount });
    }
  }

  #wakeSleepers(): void {
    this.#nextTick.resolve();
    this.#nextTick = Promise.withResolvers();
  }

  async #route(call: RoutedCall): Promise<RelayAnswer> {
    const { clock } = this.#parts.core;
    for (; !call.isGone && clock.nowMs() < call.sinceMs + giveUpMs; await this.#nextTick.promise) {
      const { queue = '', do: verb, with: said } = call.message;
      const route = this.#routes.get(queue);
      if (route === undefined || said?.partitions !== undefined) {
        const answer = await this.#askShared(call, call.message);
        if (!isMoved(answer.refusal)) return answer;
        // The leader has applied `partitions`, and the other settings belong to the partitions.
        if (said?.partitions !== undefined) call.message = { ...call.message, with: withoutPartitions(said) };
        continue;
      }
      const answer = await this.#open(route).run(call);
      if (isMoved(answer.refusal)) continue;
      if (verb !== 'delete' || answer.refusal !== undefined) return answer;
      // The empty queue returns to the shared log, which removes its logs. There the request is repeated.
      const returned = await this.#askShared(call, {
        ...call.message,
        do: 'configure',
        with: { partitions: 0 },
      });
      if (returned.refusal !== undefined && !isCodeNamed(returned.refusal.code, 'keepers-busy')) {
        return returned;
      }
    }
    return moved;
  }

  #askShared({ caller, sinceMs }: RoutedCall, message: RoutedCall['message']): Promise<RelayAnswer> {
    this.#parts.wake();
    return new Promise((resolve) => this.#shared.add({ caller, message }, resolve, sinceMs));
  }

  #open(route: QueueRoute): SpreadQueue {
    const known = this.#queues.get(route.queue);
    if (known !== undefined) return known;
    const queue = new SpreadQueue(this.#parts, route);
    this.#queues.set(route.queue, queue);
    for (const [index, log] of queue.links.logs.entries()) this.#byLog.set(log, [queue, index]);
    return queue;
  }
}

function withoutPartitions(said: NonNullable<RoutedCall['message']['with']>) {
  const { partitions: _, ...rest } = said;
  return rest;
}
