/** Spaces (groups of agents): their membership, their message log, and the handover when an agent changes nodes. */

export { mayHandOver } from './entry-gate.ts';
export { type HandoverService, invitesBucket } from './handover-service.ts';
export { saveManifest, takeManifest } from './manifest.ts';
export type { SpaceService, SpaceServiceComponents } from './space-service.ts';
export { readContext, summarize } from './space-summary.ts';
export { SpacesModule } from './spaces-module.ts';
export { isAheadOfMembers } from './vote-members.ts';
