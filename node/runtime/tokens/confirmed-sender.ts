/**
 * Sends an update directly to nodes and collects their acknowledgements, so that an operator who revokes a permission
 * learns which nodes have not applied the change.
 */

import type { NodeId } from '../../../protocol/brand.ts';
import { toHex } from '../../../protocol/bytes.ts';
import { CompactMap } from '../../../protocol/collections/compact-map.ts';
import type { JsonObject } from '../../../protocol/json.ts';
import { limits } from '../../../protocol/limits.ts';
import { cutText } from '../../../protocol/text/cut-text.ts';
import { encodePacket, type PeerCore } from '../core/index.ts';

export interface NodeConfirmation {
  /** Whether the node applied the update. */
  readonly follows: boolean;
  /** The node's display name. */
  readonly name?: string | undefined;
}

/** Acknowledgements by node. Nodes that did not reply in time are absent. */
export type Confirmations = ReadonlyMap<NodeId, NodeConfirmation>;

interface OpenCall {
  readonly silent: Set<NodeId>;
  readonly answers: Map<NodeId, NodeConfirmation>;
  readonly done: (answers: Confirmations) => void;
}

/** Attempts per unresponsive node, in case of packet loss. Heuristic: a user will wait three seconds. */
const tryCount = 3;
const tryMs = 1_000;

export class ConfirmedSender {
  readonly #core: PeerCore;
  readonly #machine: string;
  readonly #open = new CompactMap<string, OpenCall>();

  /** @param machine the `machine` name in both request and reply packets */
  constructor(core: PeerCore, machine: string) {
    this.#core = core;
    this.#machine = machine;
  }

  /** Sends `news` to the nodes. Calls `done` once, when all have replied or after three seconds. */
  call(nodes: readonly NodeId[], news: object, done: OpenCall['done']): void {
    const id = toHex(this.#core.rng.bytes(8));
    this.#open.set(id, { silent: new Set(nodes), answers: new Map(), done });
    this.#try(id, news, tryCount);
  }

  #try(id: string, news: object, triesLeft: number): void {
    const open = this.#open.get(id);
    if (open === undefined) return;
    if (triesLeft === 0 || open.silent.size === 0) return this.#finish(id, open);
    for (const node of open.silent) this.send(node, { ...news, call: id });
    const timer = { type: 'set-timer', timer: id, dueAtMs: this.#core.clock.nowMs() + tryMs } as const;
    this.#core.timers.apply(this.#machine, timer, () => this.#try(id, news, triesLeft - 1));
  }

  #finish(id: string, { done, answers }: OpenCall): void {
    this.#open.delete(id);
    this.#core.turn.afterCommit(() => done(answers));
  }

  /** Replies to a request packet with the result of `confirm`, or records a reply packet. */
  onPacket(
    from: NodeId,
    { call, answers, follows, name }: JsonObject,
    confirm: () => NodeConfirmation,
  ): void {
    if (typeof call === 'string') {
      return this.send(from, { ...confirm(), answers: call.slice(0, 16) });
    }
    if (typeof answers !== 'string') return;
    const open = this.#open.get(answers);
    if (open?.silent.delete(from) !== true) return;
    const shortName = typeof name === 'string' ? cutText(name, limits.nameLengthMax) : undefined;
    open.answers.set(from, {
      follows: follows === true,
      name: shortName,
    });
    if (open.silent.size === 0) this.#finish(answers, open);
  }

  /** Sends after the commit, so that an acknowledged update survives a crash. */
  send(node: NodeId, body: Record<string, unknown>): void {
    const packet = encodePacket({ packet: 'machine', machine: this.#machine, body });
    this.#core.turn.afterCommit(() => this.#core.transport.send(node, packet));
  }
}
