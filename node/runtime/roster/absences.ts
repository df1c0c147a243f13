/** The machines that this node has failed to reach. It probes each of them until a packet arrives from it. */
import type { NodeId } from '../../../protocol/brand.ts';
import type { PeerCore } from '../core/index.ts';

const probeGapMs = { first: 2_000, max: 300_000 } as const;

export class Absences {
  readonly #core: PeerCore;
  readonly #probe: (node: NodeId) => void;
  readonly #sinceMs = new Map<NodeId, number>();

  constructor(core: PeerCore, probe: (node: NodeId) => void) {
    this.#core = core;
    this.#probe = probe;
  }

  /** Returns for how long the machine has been out of reach. */
  durationOf(node: NodeId): number | undefined {
    const sinceMs = this.#sinceMs.get(node);
    return sinceMs === undefined ? undefined : this.#core.clock.nowMs() - sinceMs;
  }

  begin(node: NodeId): void {
    if (this.#sinceMs.has(node)) return;
    this.#sinceMs.set(node, this.#core.clock.nowMs());
    this.#probeAfter(node, probeGapMs.first);
  }

  end(node: NodeId): void {
    if (this.#sinceMs.delete(node))
      this.#core.timers.apply('roster', { type: 'cancel-timer', timer: node }, () => undefined);
  }

  #probeAfter(node: NodeId, gapMs: number): void {
    const dueAtMs = this.#core.clock.nowMs() + gapMs;
    this.#core.timers.apply('roster', { type: 'set-timer', timer: node, dueAtMs }, () => {
      this.#probeAfter(node, Math.min(probeGapMs.max, 2 * gapMs));
      this.#probe(node);
    });
  }
}
