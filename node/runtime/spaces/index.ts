/** Where groups meet: members and entries of spaces, and what moves along with an agent. */

export { mayHandOver } from './entry-gate.ts';
export { type HandoverService, invitesBucket } from './handover-service.ts';
export type { SpaceService, SpaceServiceComponents } from './space-service.ts';
export { SpacesModule } from './spaces-module.ts';
