/** Warns before a limit is reached that also counts what has ended, and reports the agents that a limit has hit. */
import { releasedBy } from '../../protocol/space/moderation.ts';
import type { Problem } from '../adapters/peers/index.ts';
import type { MeshPeer } from '../runtime/mesh-peer.ts';
import { releasesMax, removalsMax } from '../runtime/messaging/index.ts';
import { operatorChangesMax } from '../runtime/tokens/index.ts';

const warnedShare = 0.8;

interface Usage {
  readonly what: string;
  /** Of the limit, from 0 to 1. */
  readonly share: number;
  readonly todo: string;
}

export function findNearLimits(peer: MeshPeer): readonly Problem[] {
  return [...listUsage(peer)]
    .filter(({ share }) => share >= warnedShare)
    .map(({ what, share, todo }) => ({
      kind: 'limit',
      level: 'note',
      what: `${what} is at ${Math.floor(100 * share)} % of its limit.`,
      todo,
    }));
}

export function findRefusedSkills({ capabilities }: MeshPeer): readonly Problem[] {
  const [first, ...others] = capabilities.own.quota.listRefused();
  if (first === undefined) return [];

  const { agent, capabilities: names, reason } = first;
  const further = others.length === 0 ? '' : ` The same holds for ${others.length} more agents.`;
  const what = `${agent.name} cannot be called for all of its skills: ${names.length} of its capabilities were refused, such as "${names[0]}". ${reason}${further}`;
  const todo = 'Give it fewer skills, another token or another node, and start it again.';
  return [{ kind: 'limit', level: 'fault', what, todo }];
}

function* listUsage(peer: MeshPeer): Generator<Usage> {
  yield {
    what: 'The list of the agents that have joined this mesh within a day, or can get mail,',
    share: peer.local.registryShare,
    todo: 'Let short-lived agents keep their home folder, and so their key.',
  };

  yield {
    what: "The list of changes to this mesh's operators",
    share: peer.tokens.operators.records.length / operatorChangesMax,
    todo: 'Keep the current operators, or plan a new mesh.',
  };

  for (const record of peer.spaces.records()) {
    if (record.closed) continue;
    const { space, removed = [] } = record;
    const todo = 'Continue in a new space.';
    yield { what: `The list of former members of space ${space}`, share: removed.length / removalsMax, todo };
    yield {
      what: `The list of released messages of space ${space}`,
      share: releasedBy(record).length / releasesMax,
      todo,
    };
  }

  for (const { id, classic, documents } of peer.graphUpkeep?.spaces ?? []) {
    const todo = 'Copy its current content to a new name.';
    for (const { name, share } of classic.measureSets()) {
      yield { what: `The set "${name}" in ${id}`, share, todo };
    }
    for (const { name, share } of documents.measure()) {
      yield { what: `The document "${name}" in ${id}`, share, todo };
    }
  }
}
