/** What a node does for agents with language models: it lets them take turns, counts their calls, and says what its machine has. */
export { createModelService } from './model-service.ts';
export {
  type MachineResources,
  type ModelSettings,
  readModelSettings,
} from './model-settings.ts';
