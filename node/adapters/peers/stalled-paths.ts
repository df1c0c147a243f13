/**
 * Remembers the nodes whose direct path has gone silent. The next direct connection to such a node must echo large
 * packets. If it goes silent too, the path is *stalled*, and a relay is dialed first. A healthy mesh sends no echo.
 */
import type { NodeId } from '../../../protocol/brand.ts';
import { BoundedMap } from '../../../protocol/collections/bounded.ts';

const rememberedMax = 1_024;

export class StalledPaths {
  readonly #states = new BoundedMap<NodeId, 'doubted' | 'stalled'>(rememberedMax);

  needsProof(node: NodeId): boolean {
    return this.#states.has(node);
  }

  isStalled(node: NodeId | undefined): boolean {
    return node !== undefined && this.#states.get(node) === 'stalled';
  }

  listStalled(): readonly NodeId[] {
    return [...this.#states.keys()].filter((node) => this.isStalled(node));
  }

  /** @param wasProving whether the connection was waiting for its echo */
  noteSilence(node: NodeId, wasProving: boolean): void {
    if (wasProving || !this.#states.has(node)) this.#states.set(node, wasProving ? 'stalled' : 'doubted');
  }

  noteEcho(node: NodeId): void {
    this.#states.delete(node);
  }
}
