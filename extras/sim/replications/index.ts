/**
 * Reproduces published results by simulation, and checks them against the ranges that their sources give. This
 * validates the simulator. Each replication covers a mechanism, not an LLM.
 *
 * @example const { ok, table } = await runReplications({ ids: ['two-choices'], workers: 2 });
 */
export { replications } from './all.ts';
export {
  caveat,
  type FigureResult,
  judgeSamples,
  type ReplicatedFigure,
  type Replication,
  type ReplicationResult,
} from './replication.ts';
export {
  formatReplications,
  type ReplicationsInit,
  type ReplicationsReport,
  runReplications,
} from './run-replications.ts';
