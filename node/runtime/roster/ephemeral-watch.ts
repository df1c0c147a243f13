/** Notices that an ephemeral machine has gone before anybody asks it, and remembers for how long across restarts. */
import type { NodeId } from '../../../protocol/brand.ts';
import type { RosterComponents } from './roster-components.ts';

/** An ephemeral machine is missed for this long, so that a short partition hides nothing. */
export const ephemeralMissedMs = 600_000;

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
      // The time in which this node was off says nothing about the machine.
      parts.presence.liveness.noteUnreachable(key as NodeId, parts.core.clock.nowMs() - Number(value));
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

  /** Stores for how long each of these machines has been out of reach, and forgets all others. */
  save(unwatched: readonly NodeId[]): void {
    const { core, presence } = this.#parts;
    const missed = new Set<NodeId>();

    for (const node of unwatched) {
      const unreachableMs = presence.liveness.unreachableMsOf(node);
      if (!unreachableMs) continue;
      missed.add(node);
      const storedMs = Math.min(unreachableMs, ephemeralMissedMs + 1);
      if (this.#stored.get(node) !== storedMs) core.turn.persist(bucket, node, String(storedMs));
      this.#stored.set(node, storedMs);
    }

    for (const node of this.#stored.keys()) {
      if (missed.has(node)) continue;
      this.#stored.delete(node);
      core.turn.persist(bucket, node, null);
    }
  }
}
