/** The shared models, tool servers and assistants of other machines. They are listed in full, which the DHT cannot do. */
import type { CapabilityRecord } from '../../../discovery/capability-record.ts';
import { openEntries } from '../../../discovery/index-messages.ts';
import type { RosterComponents } from './roster-components.ts';
import type { RosterService } from './roster-service.ts';

/** Returns the valid records with this tag that the gossip index lacks. */
export function listOffers(
  { capabilities, roster }: Pick<RosterComponents, 'capabilities'> & { readonly roster: RosterService },
  tag: string,
): CapabilityRecord[] {
  if (!capabilities.isDhtNeeded) return [];

  return [...roster.listWithOverflow()]
    .filter(
      ([node, body]) => body.offers.length > 0 && !roster.isOutOfReach(node) && !roster.hasEnded(node, false),
    )
    .flatMap(([node, body]) => {
      const { opened } = openEntries(
        body.offers.map((record) => ({ record })),
        capabilities.context(),
      );
      return opened.map(({ capability }) => capability.body).filter((record) => record.node === node);
    })
    .filter(
      ({ tags, agent, capability }) =>
        tags?.includes(tag) && capabilities.index.recordOf(agent, capability) === undefined,
    );
}
