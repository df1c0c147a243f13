/** Administration of a running node: tokens, mesh membership and space moderation. */
export { type CreatedInvitation, openInvitationAdmin, type ShownInvitation } from './invitation-admin.ts';
export {
  MembershipAdmin,
  type MeshChanged,
  type MeshMember,
  type MeshMembers,
  type NamedMachine,
  type UnconfirmedNode,
} from './membership-admin.ts';
export { createPeopleAdmin, type PeopleChanged, type ShownName } from './people-admin.ts';
export { type AdminServices, serveAdminRoutes } from './routes.ts';
export { createSpaceAdmin, type ShownSpace, type SpaceChanged } from './space-admin.ts';
export { createTokenAdmin, type RevokedToken, type ShownToken } from './token-admin.ts';
export { watchRemoval } from './watch-removal.ts';
