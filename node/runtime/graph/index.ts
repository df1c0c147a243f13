/** What a space remembers: signed frames taken in, the graph over them, questions, and who hears of changes. */
export { readCertified } from './memory-certificates.ts';
export { byTime, listStoredSpaces, replayChanges } from './memory-history.ts';
export { GraphModule } from './memory-module.ts';
export { documentSubscriptionSchema, graphSubscriptionSchema, memoryFilters } from './memory-queries.ts';
export type { MemoryService } from './memory-service.ts';
export { readOwners, readVouchers, voucherBucket } from './memory-standing.ts';
