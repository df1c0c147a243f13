/** Tells nodes something directly and waits for each to confirm it, so that whoever takes a right away learns where it still holds. */
import type { NodeId } from '../../../protocol/brand.ts';
import { toHex } from '../../../protocol/bytes.ts';
import { CompactMap } from '../../../protocol/compact-map.ts';
import type { JsonObject } from '../../../protocol/json.ts';
import { limits } from '../../../protocol/limits.ts';
import { encodePacket, type PeerCore } from '../core/index.ts';

export interface RollCallResult {
  /** Whether the node acts on what it was told. */
  readonly follows: boolean;
  /** What the node calls itself. */
  readonly name?: string | undefined;
}

/** Nodes that did not answer in time are missing. */
export type Confirmations = ReadonlyMap<NodeId, RollCallResult>;

interface OpenCall {
  readonly silent: Set<NodeId>;
  readonly answers: Map<NodeId, RollCallResult>;
  readonly done: (answers: Confirmations) => void;
}

/** A packet may be lost, so silent nodes are told again. Judgement: a person waits three seconds. */
const tryCount = 3;
const tryMs = 1_000;

export class RollCall {
  readonly #core: PeerCore;
  readonly #machine: string;
  readonly #open = new CompactMap<string, OpenCall>();

  /** @param machine names the packets of both directions */
  constructor(core: PeerCore, machine: string) {
    this.#core = core;
    this.#machine = machine;
  }

  /** `done` is called once: when all have answered, or after three seconds. */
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

  /** Answer a packet that is a call, with what `confirm` says; count one that is an answer. */
  onPacket(from: NodeId, { call, answers, follows, name }: JsonObject, confirm: () => RollCallResult): void {
    if (typeof call === 'string') return this.send(from, { ...confirm(), answers: call.slice(0, 16) });
    if (typeof answers !== 'string') return;
    const open = this.#open.get(answers);
    if (open?.silent.delete(from) !== true) return;
    const shortName = typeof name === 'string' ? name.slice(0, limits.nameLengthMax) : undefined;
    open.answers.set(from, { follows: follows === true, name: shortName });
    if (open.silent.size === 0) this.#finish(answers, open);
  }

  /** Leaves after the commit: what a node confirms survives its crash. */
  send(node: NodeId, body: Record<string, unknown>): void {
    const packet = encodePacket({ packet: 'machine', machine: this.#machine, body });
    this.#core.turn.afterCommit(() => this.#core.transport.send(node, packet));
  }
}
