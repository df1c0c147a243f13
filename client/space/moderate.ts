/** What an owner does to keep order in its space. Each throws AMP-1404 for an agent that is no owner. */
import type { Moderated, Quarantined } from '../../protocol/space/moderation.ts';
import type { Agent } from '../connection/index.ts';

export interface SpaceModerator {
  /** Remove a member, or take an invitation back. What it wrote stays, under its name; only a new invitation lets it in. */
  remove(member: string): Promise<Moderated>;
  /** Withholds entries that look like prompt injection from all members. Turning it off releases them all. */
  setQuarantine(isOn: boolean): Promise<Moderated>;
  /** What waits in quarantine, oldest first, the first 100. */
  quarantined(): Promise<readonly Quarantined[]>;
  /** Let the members have one entry, by its id. */
  release(entry: string): Promise<Moderated>;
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
    release: (entry) => change({ release: entry }),
  };
}
