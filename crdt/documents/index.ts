/**
 * Merges the validated Yjs updates of one epoch into a single document state.
 *
 * ```ts
 * const state = compactUpdates(client, updates);
 * ```
 */
export { compactUpdates } from './compact-updates.ts';
