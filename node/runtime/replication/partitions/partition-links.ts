/** This node's requests to the partitions of one queue, with one relay for each. */
import type { NodeId } from '../../../../protocol/brand.ts';
import { listLogNames, moved, type QueueRoute } from '../../../../protocol/queue/partitions/index.ts';
import type { QueueVerb } from '../../../../protocol/queue/requests.ts';
import { packLines } from '../../../../protocol/raft/index.ts';
import { CallRelay, type RelayAnswer } from '../call-relay.ts';
import type { PartitionParts } from './parts.ts';
import type { RoutedCall } from './routed-call.ts';

export class PartitionLinks {
  readonly #parts: PartitionParts;
  readonly #relays = new Map<number, CallRelay>();
  readonly logs: readonly string[];
  route: QueueRoute;
  isClosed = false;

  constructor(parts: PartitionParts, route: QueueRoute) {
    this.#parts = parts;
    this.route = route;
    this.logs = listLogNames(route.set);
  }

  /** The node that serves the partition now. */
  findNode(index: number): NodeId | undefined {
    const { node, term } = this.route.partitions[index] ?? {};
    return term === undefined ? undefined : node;
  }

  /** Sends the call with other arguments. It never resolves if the agent disconnects. */
  ask(index: number, call: RoutedCall, said: object | undefined, verb?: QueueVerb): Promise<RelayAnswer> {
    if (this.isClosed || call.isGone) return Promise.resolve(moved);
    const relay = this.#relays.get(index) ?? new CallRelay(this.#parts.core);
    const message = {
      ...call.message,
      do: verb ?? call.message.do,
      with: said as RoutedCall['message']['with'],
    };
    this.#relays.set(index, relay);
    this.#parts.wake();
    return new Promise((resolve) => relay.add({ caller: call.caller, message }, resolve, call.sinceMs));
  }

  askAll(call: RoutedCall, said: object | undefined, except?: number): Promise<RelayAnswer[]> {
    return Promise.all(
      this.logs.flatMap((_, index) => (index === except ? [] : this.ask(index, call, said))),
    );
  }

  hear(index: number, lines: readonly string[]): void {
    for (const line of lines) this.#relays.get(index)?.receiveAnswer(line);
  }

  forget(agent: string): void {
    for (const [index, relay] of this.#relays) {
      const node = this.findNode(index);
      if (relay.forget(agent) && node !== undefined) {
        this.#parts.send(node, { word: { kind: 'gone', agent, log: this.logs[index] }, lines: [] });
      }
    }
  }

  /** Fails all requests, because the queue has other logs now. */
  close(): void {
    this.isClosed = true;
    for (const relay of this.#relays.values()) relay.refuseAll(moved.refusal);
  }

  tick(atMs: number): void {
    for (const [index, relay] of this.#relays) relay.tick(atMs, () => this.#explain(index));
  }

  /** Sends the requests that are due. Returns when the others will be. */
  sendCalls(atMs: number, deliver: PartitionParts['send']): number {
    let dueAtMs = Number.POSITIVE_INFINITY;
    for (const [index, relay] of this.#relays) {
      const node = relay.isIdle ? undefined : this.findNode(index);
      if (node === undefined) continue;
      const { gatherUntilMs } = relay;
      if (gatherUntilMs > atMs) {
        dueAtMs = Math.min(dueAtMs, gatherUntilMs);
      } else {
        for (const lines of packLines(relay.drain(`${node} ${this.route.partitions[index]!.term}`, atMs))) {
          deliver(node, { word: { kind: 'calls', log: this.logs[index] }, lines });
        }
      }
    }
    return dueAtMs;
  }

  #explain(index: number) {
    const { queue, partitions } = this.route;
    if (partitions.length === 0) return moved.refusal;
    const { name, term, problem } = partitions[index]!;
    const where = `Partition ${index} of the queue ${queue}`;
    const refusal = (message: string) => ({ code: 'AMP-2001', message, path: '' }) as const;
    if (problem !== undefined) return refusal(`${where} cannot use the work store. ${problem}`);
    if (name === undefined) return refusal(`${where} has no node that can reach the work store.`);
    return term === undefined
      ? ({ code: 'AMP-2007', message: `${where} is being loaded by ${name}.`, path: '' } as const)
      : refusal(`${where} is served by ${name}, which does not answer.`);
  }
}
