/**
 * Who may see and do what at a node. One table names every route, message, question, topic and command with the right
 * that it takes; one question is asked of it, whatever way somebody comes:
 *
 *   const allowed = judge(access, 'GET /status');
 *   if (!allowed.ok) refuse(allowed.refusal);
 *
 * and one about each message and event before it is told: `maySeeMessage`, `maySeeEvent`.
 */
export {
  type Access,
  agentAccess,
  hasRight,
  noAccess,
  operatorAccess,
  type Right,
  readRights,
  rightNames,
  rights,
} from './access.ts';
export { judge, judgeJoin, mayRole, operatorName, type Role, roles, type Standing } from './authorize.ts';
export {
  commands,
  type Operation,
  operations,
  type QueryKind,
  queries,
  type Route,
  routes,
  type TopicKind,
  topics,
} from './operations.ts';
export {
  type EventKind,
  eventKinds,
  mayHearAsks,
  maySeeEvent,
  maySeeMessage,
  type Viewer,
} from './visible.ts';
