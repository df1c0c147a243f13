/** Finds the other nodes that host members of a space. */
import type { AttachmentRegistry } from '../../../protocol/attachment/registry.ts';
import type { Did, NodeId, SpaceId } from '../../../protocol/brand.ts';
import { compareText } from '../../../protocol/bytes.ts';
import { CompactMap } from '../../../protocol/collections/compact-map.ts';
import type { Members } from '../../../protocol/records.ts';
import type { SpaceMachine } from '../../../protocol/space/space-machine.ts';

/** Cached holders of a space, valid while its membership record and the registry version are unchanged. */
interface Holders {
  readonly record: Members;
  readonly registryVersion: number;
  readonly nodes: readonly NodeId[];
}

const nobody: readonly NodeId[] = [];

export class SpaceHolders {
  readonly #machine: SpaceMachine;
  readonly #registry: AttachmentRegistry;
  readonly #self: NodeId;
  readonly #cached = new CompactMap<SpaceId, Holders>();

  constructor(machine: SpaceMachine, registry: AttachmentRegistry, self: NodeId) {
    this.#machine = machine;
    this.#registry = registry;
    this.#self = self;
  }

  /** The result is sorted, and cached until the membership or an agent's location changes. */
  find(space: SpaceId): readonly NodeId[] {
    const record = this.#machine.members(space);
    if (record === undefined) {
      this.forget(space);
      return nobody;
    }

    const registryVersion = this.#registry.version;
    const known = this.#cached.get(space);
    if (known?.record === record && known.registryVersion === registryVersion) return known.nodes;

    const nodes = this.#locate(record);
    if (this.#machine.isLoaded(space)) this.#cached.set(space, { record, registryVersion, nodes });
    return nodes;
  }

  forget(space: SpaceId): void {
    this.#cached.delete(space);
  }

  #locate({ members }: Members): readonly NodeId[] {
    const nodes = members.map(({ agent }) => this.#registry.locate(agent as Did)?.node as NodeId | undefined);
    return [...new Set(nodes)]
      .filter((node): node is NodeId => node !== undefined && node !== this.#self)
      .sort(compareText);
  }
}
