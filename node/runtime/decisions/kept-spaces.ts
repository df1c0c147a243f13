/** Dissolves a space that a client of 0.12.0 has kept for further votes, once none has followed. */
import type { Did, SpaceId } from '../../../protocol/brand.ts';
import { keptSpaceMs } from '../../../protocol/decisions/index.ts';
import type { PeerCore } from '../core/index.ts';
import type { LocalAgents, Speaker } from '../presence/index.ts';
import type { SpaceService } from '../spaces/index.ts';
import type { DecisionStore, KnownDecision } from './decision-store.ts';

export interface KeptSpaceComponents {
  readonly core: PeerCore;
  readonly local: LocalAgents;
  readonly spaces: SpaceService;
  readonly speaker: Speaker;
}

/** Call it for each vote that has ended. */
export function dissolveWhenIdle(
  parts: KeptSpaceComponents,
  store: DecisionStore,
  { opened }: KnownDecision,
): void {
  const { core, local, spaces, speaker } = parts;
  const { space, asker } = opened.decision;
  if (opened.terms.isSpaceKept !== true || local.get(asker as Did) === undefined) return;

  const dueAtMs = core.clock.nowMs() + keptSpaceMs;
  core.timers.apply('kept-space', { type: 'set-timer', timer: space, dueAtMs }, () => {
    const owner = local.get(asker as Did);
    const members = spaces.machine.members(space as SpaceId);
    if (owner === undefined || members === undefined || members.closed === true) return;

    const isInUse = store
      .list()
      .some((decision) => decision.outcome === undefined && decision.opened.decision.space === space);
    if (!isInUse) speaker.post(owner, { type: 'dissolve', space, reason: 'the votes are over' });
  });
}
