/** Logs nodes going up and down. Changes are batched, so joining a large mesh or losing half of it logs one event. */
import type { NodeId } from '../../../protocol/brand.ts';
import type { PeerCore } from '../core/index.ts';

/** How long changes are batched after the first. Heuristic: about as fast as a person reads. */
const gatherMs = 1_000;
/** Maximum number of nodes named in one event. */
const namedMax = 16;

export class NodeStatusLog {
  readonly #core: PeerCore;
  /** Allocated on demand, since it is usually empty. */
  #waiting: { readonly up: NodeId[]; readonly down: NodeId[] } | undefined;

  constructor(core: PeerCore) {
    this.#core = core;
  }

  #gather(change: 'up' | 'down', node: NodeId): void {
    if (this.#waiting === undefined) {
      this.#waiting = { up: [], down: [] };
      const dueAtMs = this.#core.clock.nowMs() + gatherMs;
      this.#core.timers.apply('roll', { type: 'set-timer', timer: 'gather', dueAtMs }, () => this.#write());
    }
    this.#waiting[change].push(node);
  }

  #write(): void {
    const gathered = this.#waiting;
    this.#waiting = undefined;
    for (const change of ['up', 'down'] as const) {
      const nodes = gathered?.[change] ?? [];
      if (nodes.length === 1) {
        this.#core.note({ kind: `node-${change}`, peer: nodes[0] });
      } else if (nodes.length > 1) {
        this.#core.note({ kind: `nodes-${change}`, count: nodes.length, peers: nodes.slice(0, namedMax) });
      }
    }
  }

  noteUp(node: NodeId): void {
    // The batch logs `down` last, so a node that is already back would seem to stay away.
    const at = this.#waiting?.down.indexOf(node) ?? -1;
    if (at >= 0) this.#waiting!.down.splice(at, 1);
    else this.#gather('up', node);
  }

  noteDown(node: NodeId): void {
    this.#gather('down', node);
  }
}
