/** The fixed set of gossipsub topics of a mesh, and the mesh id that their names contain. */
import { toHex, utf8 } from '../../../protocol/bytes.ts';
import type { Keys } from '../../../protocol/ports.ts';

/** Large spaces are sharded over this many topics. */
export const spaceTopicCount = 16;

export interface Topics {
  readonly commons: string;
  readonly presence: string;
  readonly spaces: readonly string[];
  readonly all: readonly string[];
}

/**
 * Returns the mesh id: 32 hex digits of a hash of the mesh name and the swarm key's fingerprint (empty for an open
 * mesh). Meshes with the same name but different keys therefore get different ids.
 */
export function meshIdOf(keys: Pick<Keys, 'hash'>, name: string, swarmKeyFingerprint: string): string {
  return toHex(keys.hash(utf8(`amp/1/mesh\n${name}\n${swarmKeyFingerprint}`))).slice(0, 32);
}

export function topicsOf(mesh: string): Topics {
  if (latest?.mesh !== mesh) latest = { mesh, topics: makeTopics(mesh) };
  return latest.topics;
}

/** One-entry cache. A process, even a simulation, serves one mesh, so all its peers share the topic names. */
let latest: { readonly mesh: string; readonly topics: Topics } | undefined;

function makeTopics(mesh: string): Topics {
  const topic = (name: string) => `/amp/1/${mesh}/${name}`;
  const spaces = Array.from({ length: spaceTopicCount }, (_, at) => topic(`s/${at}`));
  const commons = topic('commons');
  const presence = topic('presence');
  return { commons, presence, spaces, all: [commons, presence, ...spaces] };
}

/** Returns the topic of a large space, selected by the last hex digit of its id, which is random. */
export function spaceTopicOf(topics: Topics, space: string): string {
  return topics.spaces[Number.parseInt(space.slice(-1), 16) % spaceTopicCount] ?? topics.spaces[0]!;
}
