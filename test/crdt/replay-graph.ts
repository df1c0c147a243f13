/** The graph as it was: frames are the event log, so any earlier version is a replay of a prefix of each chain. */

import type { AgentOwner, CertifiedClaim } from '../../crdt/graph/external-facts.ts';
import { type GraphComponents, GraphView } from '../../crdt/graph/graph-view.ts';
import type { Policy } from '../../crdt/graph/policy.ts';
import type { Head } from '../../crdt/replica/replica-types.ts';
import { type ReplaySource, replayLog } from '../../crdt/replica/stored-log.ts';

/** How far each chain goes: what `replica.heads()` answered at the time. */
export type Version = readonly Pick<Head, 'author' | 'epoch' | 'seq'>[];

export interface GraphReplaySource extends ReplaySource {
  readonly components?: GraphComponents;
  readonly policy?: Policy;
  /** The external inputs that the runtime gave the live graph. */
  readonly owners?: readonly AgentOwner[];
  readonly certified?: readonly CertifiedClaim[];
}

/** The graph as it was at a version; without one, as the whole log makes it. */
export function replayGraph(source: GraphReplaySource, version?: Version): GraphView {
  const view = new GraphView(source.components, source.policy);
  view.learnOwners(source.owners ?? []);
  view.learnCertified(source.certified ?? []);
  replayLog(version === undefined ? source : cutTo(source, version), (effect) => {
    if (effect.type === 'frozen') view.markForked(effect.author);
    else view.apply(effect.changes);
  });
  return view;
}

/** The part of the log that a version names. A fork known today is shown as one in the past too. */
function cutTo(source: ReplaySource, version: Version): ReplaySource {
  const limits = new Map(version.map(({ author, epoch, seq }) => [`${author}/${epoch}`, seq]));
  const isIn = (author: string, epoch: string, seq: number) =>
    seq <= (limits.get(`${author}/${epoch}`) ?? -1);
  return {
    ...source,
    frames: filter(source.frames, ({ author, epoch, seq }) => isIn(author, epoch, seq)),
    checkpoints: filter(source.checkpoints ?? [], ({ author, next }) => isIn(author, next.epoch, next.seq)),
  };
}

function* filter<T>(items: Iterable<T>, accepts: (item: T) => boolean): Generator<T> {
  for (const item of items) if (accepts(item)) yield item;
}
