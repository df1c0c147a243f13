/** The shared knowledge graph of each space: replication of signed writes, queries and subscriptions. */

export type { GraphUpkeep } from './compaction/graph-upkeep.ts';
export type { LostEntry } from './compaction/loss-register.ts';
export { type CompactionThresholds, defaultThresholds } from './compaction/plan-compaction.ts';
export { markGraphRestored } from './compaction/restored-logs.ts';
export type { GraphHost, OpenBody, StoredView, ViewFolder } from './graph-host.ts';
export { readCertified } from './memory-certificates.ts';
export { byTime, listStoredSpaces, replayChanges } from './memory-history.ts';
export { GraphModule } from './memory-module.ts';
export { documentSubscriptionSchema, graphSubscriptionSchema, memoryFilters } from './memory-queries.ts';
export type { MemoryService } from './memory-service.ts';
export { readOwners, readVouchers, voucherBucket } from './memory-vouchers.ts';
export type { DroppedWrite } from './moves/dropped-writes.ts';
export type { EmbedderKind, TextIndex, VectorTable } from './search/text-index.ts';
