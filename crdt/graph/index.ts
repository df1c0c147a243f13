/**
 * The knowledge graph of a space: entities, relations, attestations, conflicts, needs, as a deterministic view.
 *
 * ```ts
 * const graph = createGraph({}, { policy });
 * const effects = graph.step({ type: 'entries-changed', atMs, changes });
 * queryGraph(graph.view, { types: ['need'], statuses: ['open'] });
 * ```
 */
export { aggregateBelief } from './belief.ts';
export { type AgentOwner, type CertifiedClaim, claimDecision, readClaimDecision } from './external-facts.ts';
export type { ClaimConflict } from './graph-entity.ts';
export { attestEdit, claimEdit, relateEdit, resolveEdit, retractEdit } from './graph-entry.ts';
export { createGraph, type Graph, type GraphEffect, type GraphInput } from './graph-machine.ts';
export {
  askBelief,
  findPath,
  type GraphAnswer,
  type GraphFilter,
  isEntityKnown,
  listOpen,
  queryGraph,
} from './graph-queries.ts';
export { contentDigest, GraphView } from './graph-view.ts';
export { choosePolicy, defaultPolicy, type Independence, type Policy } from './policy.ts';
export { EntityVectorIndex } from './vector-index.ts';
