/** Holds back a request that names files until a majority of the keepers has each of them. */
import type { NodeId } from '../brand.ts';
import { isMajority, type RaftMessageOf, type ReplicatedServiceParts } from '../raft/index.ts';
import type { QueueCall } from './queue-call.ts';

interface Held {
  readonly call: QueueCall;
  readonly untilMs: number;
  /** Each keeper's reply for each file: `undefined` if it has the file, otherwise the reason why not. */
  readonly files: ReadonlyMap<string, Map<NodeId, string | undefined>>;
}

/**
 * After this time the caller is told that replication is still running, and retries. It is shorter than the node's
 * request timeout.
 */
const holdMs = 8_000;
const heldMax = 1_024;

export class FileGate {
  readonly #parts: ReplicatedServiceParts;
  readonly #held = new Map<string, Held>();

  constructor(parts: ReplicatedServiceParts) {
    this.#parts = parts;
  }

  /** Holds a request until its files are replicated. Returns false if too many requests are waiting. */
  hold(call: QueueCall, files: readonly string[], atMs: number): boolean {
    const key = `${call.node} ${call.id}`;
    if (!this.#held.has(key)) {
      if (this.#held.size >= heldMax) return false;
      this.#held.set(key, {
        call,
        untilMs: atMs + holdMs,
        files: new Map(files.map((file) => [file, new Map()])),
      });
    }
    for (const keeper of this.#parts.keepers()) {
      this.#parts.effects.send(keeper, { kind: 'hold', files: [...files], agent: call.agent });
    }
    return true;
  }

  /** Records a keeper's reply. Returns the requests that can now proceed, or that have failed with a `problem`. */
  hear(
    from: NodeId,
    { file, problem }: RaftMessageOf<'held'>,
  ): readonly { call: QueueCall; problem?: string }[] {
    const keepers = this.#parts.keepers();
    if (!keepers.includes(from)) return [];
    return [...this.#held].flatMap(([key, { call, files }]) => {
      const said = files.get(file)?.set(from, problem);
      if (said === undefined) return [];
      const mayGet = (node: NodeId) => said.get(node) === undefined && this.#parts.isHeard(node);
      if (problem !== undefined && !isMajority(keepers, mayGet) && this.#held.delete(key)) {
        return [{ call, problem }];
      }
      const isKept = [...files.values()].every((file) =>
        isMajority(keepers, (node) => file.has(node) && file.get(node) === undefined),
      );
      return isKept && this.#held.delete(key) ? [{ call }] : [];
    });
  }

  /** Removes and returns the requests that have waited too long. */
  expire(atMs: number): readonly QueueCall[] {
    return [...this.#held].flatMap(([key, held]) =>
      held.untilMs <= atMs && this.#held.delete(key) ? held.call : [],
    );
  }
}
