/** Looking after a running node: what is wrong with it, backups, retention, compaction, settings read again. See docs/operating.md. */
export { streamEvents } from './event-stream.ts';
export {
  type Checkup,
  choreSchema,
  createMaintenance,
  type Maintenance,
  type MaintenanceSettings,
} from './maintenance.ts';
export { cardOf } from './node-card.ts';
export { prepareMemory, sortFramesByMesh } from './stored-memory.ts';
