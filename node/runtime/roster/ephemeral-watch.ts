/** Notices that an ephemeral machine has gone before anybody asks it, and remembers since when across restarts. */
import type { NodeId } from '../../../protocol/brand.ts';
import type { RosterComponents } from './roster-components.ts';

const bucket = 'unreachable-machines-1';
/** Each probe of a machine that is not a neighbour is a dial. */
const probesPerSweepMax = 64;
const probeEveryMs = 300_000;

export class EphemeralWatch {
  readonly #parts: RosterComponents;
  readonly #stored = new Map<NodeId, number>();
  #probedAtMs = new Map<NodeId, number>();

  constructor(parts: RosterComponents) {
    this.#parts = parts;
    for (const { key, value } of parts.core.store.scan(bucket, '', '', Number.MAX_SAFE_INTEGER)) {
      this.#stored.set(key as NodeId, Number(value));
      parts.presence.liveness.noteUnreachable(key as NodeId, Number(value));
    }
  }

  /** Before its first neighbour, this node was cut off itself, and the machines may have run all the time. */
  noteNeighbour(): void {
    if (this.#stored.size === 0 || this.#parts.core.transport.peers().length > 1) return;
    for (const node of this.#stored.keys()) this.#parts.presence.liveness.expect(node);
  }

  /** Probes some of the machines that send no heartbeats here, in turn. */
  probe(unwatched: readonly NodeId[]): void {
    const { core, presence } = this.#parts;
    const nowMs = core.clock.nowMs();
    const connected = new Set(core.transport.peers());
    this.#probedAtMs = new Map(unwatched.map((node) => [node, this.#probedAtMs.get(node) ?? -probeEveryMs]));

    const due = [...this.#probedAtMs]
      .filter(
        ([node, atMs]) => nowMs - atMs >= probeEveryMs && !connected.has(node) && !this.#stored.has(node),
      )
      .sort((a, b) => a[1] - b[1]);
    for (const [node] of due.slice(0, probesPerSweepMax)) {
      this.#probedAtMs.set(node, nowMs);
      presence.liveness.expect(node);
    }
  }

  /** Stores since when each of these machines has been out of reach, and forgets all others. */
  save(unwatched: readonly NodeId[]): void {
    const { core, presence } = this.#parts;
    const missed = new Set<NodeId>();

    for (const node of unwatched) {
      const sinceMs = presence.liveness.unreachableSinceMsOf(node);
      if (sinceMs === undefined) continue;
      missed.add(node);
      if (this.#stored.get(node) !== sinceMs) core.turn.persist(bucket, node, String(sinceMs));
      this.#stored.set(node, sinceMs);
    }

    for (const node of this.#stored.keys()) {
      if (missed.has(node)) continue;
      this.#stored.delete(node);
      core.turn.persist(bucket, node, null);
    }
  }
}
