/**
 * The service: one supervisor per machine, which keeps the node and everything in `service.yaml` running.
 * Start reading at `supervisor.ts`. `part-kinds.ts` lists what can be added.
 *
 * @example
 * const part = await addFolder('/srv/contracts', { with: ['legal'] });
 */
export { addFolder, addPart, listParts, removePart, toPartName } from './manage-parts.ts';

export type { PartStatus } from './service-client.ts';
