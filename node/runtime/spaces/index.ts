/** Where groups meet: members and entries of spaces, and what moves along with an agent. */

export { mayHandOver } from './entry-gate.ts';
export { type HandoverDesk, invitesBucket } from './handover-desk.ts';
export type { SpaceDesk, SpaceDeskComponents } from './space-desk.ts';
export { SpacesRoom } from './spaces-room.ts';
