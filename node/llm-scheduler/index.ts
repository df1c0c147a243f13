/** LLM support on a node: scheduling calls fairly, exporting their metrics, and reporting the machine's resources. */
export { createModelService, type ModelService } from './model-service.ts';
export {
  type MachineResources,
  type ModelSettings,
  readModelSettings,
} from './model-settings.ts';
