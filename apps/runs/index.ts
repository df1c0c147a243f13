/**
 * One view of all stored work: batches, durable calls, workflow runs and detached jobs. The command line, the HTTP
 * routes and the web UI all read it. `../batches/README.md` explains how a batch runs.
 *
 * @example
 *   const runs = openRuns(agent);
 *   const id = await runs.startBatch('classify', tickets, { budget: { cost: 20 } });
 *   await runs.follow(id);
 *   for await (const { input, output } of runs.results(id)) console.log(input, output);
 */
export type { BatchComparison } from '../batches/compare-batches.ts';
export { type BatchInput, type BatchShown, withoutNulls } from '../batches/read-batch.ts';
export { batchShape, type StartBatchInit } from '../batches/start-batch.ts';
export { batchLimits, type InputState, inputStates } from '../batches/stored-batch.ts';
export { describeUnknown, openRuns, type Runs, retryShape } from './open-runs.ts';
export type { RunKind, RunShown, RunState, RunSummary, ShownBatch } from './summarize-run.ts';
export { streamResultsCsv, tabulateResults, toResultLine, toResultsCsv } from './write-results.ts';
