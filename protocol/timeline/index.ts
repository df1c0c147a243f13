/**
 * The timeline: the nodes' events as sentences about agents and machines. `ampmesh events`, `agent dev`, the web UI and
 * the simulator all use this describer.
 *
 *   const describe = createDescriber();
 *   for (const entry of events.flatMap(describe)) console.log(formatEntry(entry));
 */
export { createDescriber } from './describer.ts';
export { formatEntry, isRoutine, type LoggedEvent, type TimelineEntry } from './entry.ts';
export {
  type AwardReason,
  listedMax,
  stepTextMax,
  type WorkStep,
} from './work-step.ts';
