/** What an operator does at a running node: tokens, which nodes belong to the mesh, order in the spaces of its agents. */
export {
  MembershipAdmin,
  type MeshChanged,
  type MeshMember,
  type MeshMembers,
  type UnheardNode,
} from './membership-admin.ts';
export { type Offices, serveOffices } from './routes.ts';
export { createSpaceAdmin, type ShownSpace, type SpaceChanged } from './space-admin.ts';
export { createTokenAdmin, type RevokedToken, type ShownToken } from './token-admin.ts';
