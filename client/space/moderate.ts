/** Moderation actions for a space's owner. Each throws AMP-1404 for any other agent. */
import type { Moderated, Quarantined } from '../../protocol/space/moderation.ts';
import type { Agent } from '../connection/index.ts';

export interface SpaceModerator {
  /**
   * Removes a member or revokes an invitation. The member's entries stay, and it can rejoin only by a new invitation.
   */
  remove(member: string): Promise<Moderated>;
  /** Withholds entries that look like prompt injection from all members. Turning it off releases them all. */
  setQuarantine(isOn: boolean): Promise<Moderated>;
  /** Lists the oldest 100 quarantined entries. */
  quarantined(): Promise<readonly Quarantined[]>;
  /** Releases a quarantined entry to the members. */
  release(entry: string): Promise<Moderated>;
  /** Deletes all entries on every node, for good. The space's knowledge graph stays. */
  erase(): Promise<Moderated>;
}

/** @example const { unheard } = await moderateSpace(owner, space.id).remove(member.did); */
export function moderateSpace(owner: Agent, space: string): SpaceModerator {
  async function change(wanted: object): Promise<Moderated> {
    const { items } = await owner.askNode({ type: 'moderate', space, ...wanted });
    return (items as [Moderated])[0];
  }
  return {
    remove: (member) => change({ remove: member }),
    setQuarantine: (isOn) => change({ quarantine: isOn }),
    quarantined: async () => (await owner.query('quarantine', undefined, { space })).items as Quarantined[],
    erase: () => change({ erase: true }),
    release: (entry) => change({ release: entry }),
  };
}
