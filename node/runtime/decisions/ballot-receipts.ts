/** Confirms the ballots of a large vote to the nodes that sent them, which otherwise repeat them every second. */
import type { NodeId } from '../../../protocol/brand.ts';
import type { JsonObject } from '../../../protocol/json.ts';
import type { PeerCore } from '../core/index.ts';
import type { KnownDecision } from './decision-store.ts';

export interface BallotReceiptsComponents {
  readonly core: PeerCore;
  readonly send: (node: NodeId, body: JsonObject) => void;
}

/** Receipts wait this long to share a packet. A quick vote is over by then, and needs none. */
const gatherMs = 250;

/** The receipts of one vote, in both directions. */
export class BallotReceipts {
  readonly #parts: BallotReceiptsComponents;
  readonly #known: KnownDecision;
  /** By node: the voters whose ballots it has sent since the last receipt. */
  readonly #due = new Map<NodeId, Set<string>>();
  /** By node: the voters whose ballots it has stored. */
  readonly #confirmed = new Map<NodeId, Set<unknown>>();
  readonly #castAtMs = new Map<string, number>();

  constructor(parts: BallotReceiptsComponents, known: KnownDecision) {
    this.#parts = parts;
    this.#known = known;
  }

  noteCast(voter: string): void {
    this.#castAtMs.set(voter, this.#parts.core.clock.nowMs());
  }

  /** Whether a local voter's ballot should go to this node again. */
  needsResend(node: NodeId, voter: string): boolean {
    const { core } = this.#parts;
    const receiptDueAtMs = (this.#castAtMs.get(voter) ?? -Infinity) + 2 * gatherMs + core.travelMs(node);
    return !this.#confirmed.get(node)?.has(voter) && core.clock.nowMs() >= receiptDueAtMs;
  }

  /** A false receipt deprives only its sender of repetitions. */
  admitReceipt(from: NodeId, voters: unknown): void {
    const confirmed = this.#confirmed.get(from) ?? new Set();
    for (const voter of Array.isArray(voters) ? voters : []) {
      if (this.#known.ballots.has(voter)) confirmed.add(voter);
    }
    this.#confirmed.set(from, confirmed);
  }

  /** Schedules a receipt for a ballot from `node`. Call this when the ballot has been stored. */
  confirm(node: NodeId, voter: string): void {
    const { clock, timers, turn } = this.#parts.core;
    if (this.#due.size === 0) {
      const timer = `${this.#known.opened.decision.id}/receipts`;
      const dueAtMs = clock.nowMs() + gatherMs;
      timers.apply('decision', { type: 'set-timer', timer, dueAtMs }, () =>
        turn.afterCommit(this.#takeDue()),
      );
    }
    this.#due.set(node, (this.#due.get(node) ?? new Set<string>()).add(voter));
  }

  #takeDue(): () => void {
    const due = this.#known.outcome === undefined ? [...this.#due] : [];
    this.#due.clear();

    const decision = this.#known.opened.decision.id;
    return () => {
      for (const [node, voters] of due) {
        this.#parts.send(node, { kind: 'ballots-stored', decision, voters: [...voters] });
      }
    };
  }
}
