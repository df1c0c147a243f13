/**
 * Maintenance of a running node: diagnostics, backups, retention, compaction and reloading settings. See
 * docs/operating.md.
 */
export { streamEvents } from './event-stream.ts';
export {
  type Checkup,
  choreSchema,
  createMaintenance,
  type Maintenance,
  type MaintenanceSettings,
} from './maintenance.ts';
export { cardOf } from './node-card.ts';
export type { Purged } from './purge.ts';
export { prepareMemory, sortFramesByMesh } from './stored-memory.ts';
