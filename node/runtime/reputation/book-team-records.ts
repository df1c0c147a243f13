/** Enters team records into the history, stores them, and decides which of them other nodes may fetch. */
import type { TeamHistory, TeamHistoryInput } from '../../../discovery/learning/index.ts';
import type { PeerCore } from '../core/index.ts';
import { teamsByIdentity } from './by-identity.ts';
import { hasWords, privateKindBucket, type TaskKinds } from './task-kinds.ts';

export interface BookingComponents {
  readonly core: PeerCore;
  /** Called when a team record is stored or deleted. */
  readonly onHeld: (id: string, isHeld: boolean) => void;
  /** Called for a record that counts here, but that no other node may fetch. */
  readonly onWithheld: (id: string) => void;
}

/**
 * Returns the history's `step`, which tells whether a record was new. A record of an earlier release that has words
 * still counts, under its skills. Such a record is never passed on, and if it arrives now, it is not stored.
 */
export function bookTeamRecords(
  { core, onHeld, onWithheld }: BookingComponents,
  book: TeamHistory,
  kinds: TaskKinds,
) {
  const readPrivateKind = (id: string) => core.store.get(privateKindBucket, id) as string | undefined;

  function prepare(input: TeamHistoryInput): TeamHistoryInput {
    if (input.type === 'prune') return input;

    const { play } = input;
    if (hasWords(play.body)) {
      const { body, privateKind } = kinds.removeWords(play.body);
      return { ...input, play: { ...play, body }, privateKind };
    }
    const isStoredOwn = input.type === 'play-loaded' && play.body.node?.id === core.self;
    return isStoredOwn ? { ...input, privateKind: readPrivateKind(play.id) } : input;
  }

  return (input: TeamHistoryInput, isShared = true): boolean => {
    const arrived = input.type === 'prune' ? undefined : input;
    const isWithheld = arrived !== undefined && hasWords(arrived.play.body);
    let isNew = false;

    for (const effect of book.step(teamsByIdentity(core, prepare(input)))) {
      if (effect.type === 'ignored') core.countIgnored('playbook', effect.reason);
      if (effect.type !== 'persist') continue;

      const { bucket, key, value } = effect;
      isNew = value !== null;
      if (isNew && isWithheld) continue;

      core.turn.persist(bucket, key, value);
      onHeld(key, isNew && isShared);
      if (!isNew) {
        core.turn.persist(privateKindBucket, key, null);
      } else if (arrived?.privateKind !== undefined) {
        core.turn.persist(privateKindBucket, key, arrived.privateKind);
      }
    }

    if (isWithheld && (isNew || input.type === 'play-loaded')) onWithheld(arrived.play.id);
    return isNew;
  };
}
