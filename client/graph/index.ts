/**
 * The shared memory of a space, as an agent uses it.
 *
 * ```ts
 * const memory = openMemory(agent, space);
 * const id = await memory.claim({ type: 'hypothesis', text: 'The valve leaks' });
 * const lease = await memory.lease('valve').claim(60_000);
 * const { doc } = memory.document('report');
 * doc.getText('body').insert(0, 'Summary');
 * ```
 */

export { type Awareness, openAwareness, type Shown } from './awareness.ts';
export { createChecker } from './checker.ts';
export { claimBallot } from './claim-ballot.ts';
export { type FollowInit, followMemory, type MemoryCopy } from './copy.ts';
export type { CopyStore } from './copy-records.ts';
export { type Memory, openMemory } from './memory.ts';
export type {
  Attestation,
  BlockScope,
  Claim,
  ErasedClaim,
  Known,
  KnownRelation,
  Listed,
  Mark,
  MemoryChange,
  MemoryQuery,
  MemorySearch,
  SensedMark,
} from './memory-types.ts';
export { toListed } from './memory-types.ts';
export {
  type MemoryContribution as MonitoredContribution,
  type Monitor,
  type MonitorCounts,
  type MonitorInit,
  monitorMemory,
  type Plan,
} from './monitor.ts';
export { ownEntriesOf } from './own-entries.ts';
export type { BindInit, BoundDocument } from './shared-document.ts';
export type { Counter, HeldLease, Lease, Register, SharedSet } from './shared-values.ts';
export { setWriteWarner, untilAnswered } from './writing.ts';
