/**
 * Calibration runs one plan in virtual time and on real nodes, and reports the difference. It shows how far the
 * simulator's results can be trusted.
 *
 * @example
 * const calibration = await runCalibration(planGossip(scenario, 1), { workerCount: 2 });
 * for (const line of formatCalibration(calibration)) console.log(line);
 */
export { runCalibration } from './calibration.ts';
export { compareDecisions } from './compare-decisions.ts';
export { compareWithLive } from './compare-live.ts';
export { formatCalibration } from './format.ts';
export { fitProcessorMs } from './processor-fit.ts';
export { runVirtualDecisions } from './virtual-decisions.ts';
export { runVirtualGossip } from './virtual-gossip.ts';
