/** Invariants of spaces across all nodes: one membership record per version, and the same content everywhere. */
import type { SpaceId } from '../../protocol/brand.ts';
import type { Breach, Checker } from '../check/invariants.ts';
import type { PeerWorld, Place } from './peer-world.ts';

/** The interval of the membership check, which is expensive because it visits every node. */
const membersEveryMs = 1_000;

export function createSpaceCheckers(world: PeerWorld): readonly Checker[] {
  /** By space and version: the signature of the record that was seen first. */
  const records = new Map<string, string>();

  function checkMembers(): Breach | undefined {
    for (const place of world.places) {
      for (const space of place.peer?.spaces.machine.spaces() ?? []) {
        const record = place.peer!.spaces.machine.members(space)!;
        const key = `${space} ${record.version}`;
        const known = records.get(key) ?? record.sig;
        records.set(key, known);
        if (known !== record.sig) {
          return {
            what: `node n${place.index} has a different membership record for version ${record.version} of ${space}`,
            facts: { space },
          };
        }
      }
    }
    return undefined;
  }

  function checkConverged(): Breach | undefined {
    const firstHolder = new Map<SpaceId, { readonly place: Place; readonly state: string }>();
    for (const place of world.places) {
      for (const space of place.peer?.spaces.machine.spaces() ?? []) {
        if (place.peer!.spaces.localMembers(space).length === 0) continue;
        const state = describeSpace(place, space);
        const first = firstHolder.get(space);
        if (first === undefined) {
          firstHolder.set(space, { place, state });
        } else if (first.state !== state) {
          return {
            what: `n${first.place.index} and n${place.index} have different members or entries for ${space} after all faults ended`,
            facts: { space, left: first.state.slice(0, 300), right: state.slice(0, 300) },
          };
        }
      }
    }
    return undefined;
  }

  function checkMemories(): Breach | undefined {
    const firstHolder = new Map<SpaceId, { readonly place: Place; readonly state: string }>();
    for (const place of world.places) {
      for (const space of place.peer?.spaces.machine.spaces() ?? []) {
        if (place.peer!.spaces.localMembers(space).length === 0) continue;
        const state = describeMemory(place, space);
        const first = firstHolder.get(space);
        if (first === undefined) {
          firstHolder.set(space, { place, state });
        } else if (first.state !== state) {
          return {
            what: `n${first.place.index} and n${place.index} have different knowledge graphs for ${space} after all faults ended`,
            facts: { space, left: first.state.slice(0, 300), right: state.slice(0, 300) },
          };
        }
      }
    }
    return undefined;
  }

  return [
    { name: 'each membership version has one record', everyMs: membersEveryMs, check: checkMembers },
    {
      name: 'the replicas of a space converge',
      everyMs: Number.MAX_SAFE_INTEGER,
      check: () => undefined,
      finish: checkConverged,
    },
    {
      name: 'the replicas of a knowledge graph converge',
      everyMs: Number.MAX_SAFE_INTEGER,
      check: () => undefined,
      finish: checkMemories,
    },
  ];
}

function describeSpace({ peer }: Place, space: SpaceId): string {
  const { machine } = peer!.spaces;
  const ids = machine.entries(space).map((entry) => `${entry.id} ${entry.from.slice(-6)}`);
  return `version ${machine.members(space)!.version}, ${ids.length} entries: ${ids.join(', ')}`;
}

/** Describes the head of each author's log at a node. It is empty if the node never opened the graph. */
function describeMemory({ peer }: Place, space: SpaceId): string {
  const heads = peer!.memory.space(space)?.replica.heads() ?? [];
  return heads.map(({ author, epoch, seq }) => `${author.slice(-6)} ${epoch.slice(0, 6)} ${seq}`).join(', ');
}
