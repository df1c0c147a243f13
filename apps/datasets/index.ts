/**
 * Reads data sets literally, and writes the results of batches. It needs Node.js.
 *
 * @example
 *   for await (const { input, place } of readInputs('tickets.parquet', skill, { onNote })) use(input);
 *   await writeResults('teams.xlsx', runs.results(id));
 */

export { convertCell } from './convert-cell.ts';
export type { DataFormat } from './dataset.ts';
export { listInputFiles } from './list-input-files.ts';
export { formatOf, openDataset } from './open-dataset.ts';
export { isRecord } from './open-fields.ts';
export { type ReadInput, type ReadInputsInit, readInputs } from './read-inputs.ts';
export { readRecords } from './read-records.ts';
export { removeDrafts } from './replace-file.ts';
export { checkResultsFile, writeResults } from './write-results.ts';
