/** Where groups meet: members and entries of spaces, and what moves along with an agent. */

export { mayHandOver } from './entry-gate.ts';
export { type HandoverDesk, invitesBucket } from './handover-service.ts';
export type { SpaceDesk, SpaceDeskComponents } from './space-service.ts';
export { SpacesRoom } from './spaces-module.ts';
