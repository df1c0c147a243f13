/**
 * The roster: one signed entry for each machine that shares sources, replicated to every node in every index mode. A
 * question takes its sources from it, so it can say which machines did not answer.
 *
 * `roster-service.ts` is the place to start. A mesh without sources has no entry, and sends no roster packet.
 */

export { type CopyNotice, copyForm } from './copy-notices.ts';
export { describeCopies } from './describe-copies.ts';
export { listMachines } from './list-machines.ts';
export { listMembers } from './list-members.ts';
export { listOffers } from './list-offers.ts';
export type { RosterInit } from './roster-components.ts';
export { isSourceRecord } from './roster-entry.ts';
export { RosterService } from './roster-service.ts';
