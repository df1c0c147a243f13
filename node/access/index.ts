/**
 * The node's share of access control for its agents: it applies the rules of parts, and logs who has used them.
 * `protocol/privacy/decide.ts` makes the decisions, and `docs/access.md` describes them.
 */

export type { AccessFacts, RunningPart, Subject } from './access-facts.ts';
export { findAccessProblems } from './access-problems.ts';
export { mayApprove } from './approvers.ts';
export type { DescribeAccess, MachineReport } from './machine-reports.ts';
export { type NodeAccessControl, openAccessControl } from './open-access-control.ts';
export { readLine, writeLine } from './senders.ts';
export { suggestServers } from './server-problems.ts';
