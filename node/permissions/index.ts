/**
 * Authorization. One table lists every route, message, query, topic and command with the permission that it requires,
 * and every entry point uses the same check:
 *
 *   const allowed = judge(access, 'GET /status');
 *   if (!allowed.ok) refuse(allowed.refusal);
 *
 * `maySeeMessage` and `maySeeEvent` filter each message and event before it is sent to a client.
 */
export {
  type Access,
  agentAccess,
  guestRight,
  hasRight,
  noAccess,
  operatorAccess,
  type Right,
  readRights,
  rightNames,
  type TokenKey,
} from './access.ts';
export {
  authorize,
  authorizeJoin,
  mayRole,
  operatorName,
  type Role,
  roles,
  type SpaceRole,
} from './authorize.ts';
export { mayGuestAddress, maySeeAgent } from './guests.ts';
export {
  commands,
  type Operation,
  operations,
  type QueryKind,
  queries,
  type Route,
  routes,
  topics,
} from './operations.ts';
export {
  readTokenBudget,
  readTokenSkills,
  type TokenTerms,
  tokenTermsShape,
  writeTokenTerms,
} from './token-terms.ts';
export {
  type EventKind,
  maySeeEvent,
  maySeeMessage,
  maySeeRequests,
  type Viewer,
} from './visible.ts';
