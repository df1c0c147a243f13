/**
 * Per-author Yjs documents built from validated frames, and their compaction.
 *
 * ```ts
 * const state = compactUpdates(client, updates);
 * ```
 */
export { compactUpdates } from './compact-updates.ts';
