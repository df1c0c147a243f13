/**
 * The description stored in an experiment's folder. It suffices to report, merge and compare results even if the
 * scenario file has changed or is gone.
 */

import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { readProjectVersion } from '../../node/package-info.ts';
import { AmpError } from '../../protocol/errors.ts';
import { openScenario } from './built-in.ts';
import { RunStore, resultFormat } from './run-store.ts';
import { type FailedRun, type FinishedRun, keyOf, planRuns, type RunTask } from './run-task.ts';
import { describeOwnMetrics } from './samples.ts';
import { resolveScenario, type ScenarioAbout, type ScenarioFile } from './scenario-file.ts';
import type { Summary } from './summary.ts';
import { expandGrid, parseSeeds } from './sweep.ts';

export interface ExperimentRecord {
  readonly format: typeof resultFormat;
  /** The scenario's path, or the name of a built-in scenario. */
  readonly scenario: string;
  readonly grid: ScenarioFile['sweep'];
  readonly seeds: string;
  /** The fingerprint of the code that produced the runs. */
  readonly code: string;
  /** The package version. Older results do not record it. */
  readonly version?: string;
  readonly about: ScenarioAbout;
  /** The model's settings with default parameters, or those of the first run if a default is invalid. */
  readonly settings: Readonly<Record<string, unknown>>;
  /** Keys of all its runs, in their order. */
  readonly runs: readonly string[];
}

/** The record format of the first release, which relied on reloading the scenario. */
type OldRecord = Pick<ExperimentRecord, 'scenario' | 'grid' | 'seeds' | 'code'> & {
  readonly format?: undefined;
};

export interface OpenedResults {
  readonly record: ExperimentRecord;
  readonly runs: readonly FinishedRun[];
  /** The runs that ended with an error. */
  readonly failed: readonly FailedRun[];
}

export const recordFile = 'experiment.json';

export function describeExperiment(
  file: ScenarioFile,
  tasks: readonly RunTask[],
  how: Pick<ExperimentRecord, 'scenario' | 'grid' | 'seeds' | 'code'>,
): ExperimentRecord {
  const { name, question, source, model, parameters, thresholds, metrics, meanings, labels, types, plots } =
    file;
  const { unusedParameters, hasDefaultMetrics, builtInMeanings } = file;
  const about = { name, question, source, model: { name: model.name }, meanings, labels, types, plots };
  return {
    format: resultFormat,
    ...how,
    version: readProjectVersion(),
    about: {
      ...about,
      parameters,
      unusedParameters,
      thresholds,
      metrics,
      hasDefaultMetrics,
      builtInMeanings,
    },
    settings: resolveDefaults(file, tasks),
    runs: tasks.map(({ key }) => key),
  };
}

/** A default need not be valid if the grid replaces it. The settings of the tasks have already been checked. */
function resolveDefaults(file: ScenarioFile, [first]: readonly RunTask[]): ExperimentRecord['settings'] {
  try {
    return resolveScenario(file, {});
  } catch (error) {
    if (error instanceof AmpError && first !== undefined) return first.settings;
    throw error;
  }
}

export function writeRecord(folder: string, record: ExperimentRecord): void {
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, recordFile), `${JSON.stringify(record, null, 1)}\n`);
}

/**
 * Reads an experiment's record, or returns `undefined` if the folder has none. @throws AmpError AMP-1903 for results of
 * a newer version
 */
export function readRecord(folder: string): ExperimentRecord | OldRecord | undefined {
  const path = join(folder, recordFile);
  if (!existsSync(path)) return undefined;
  const record = JSON.parse(readFileSync(path, 'utf8')) as ExperimentRecord | OldRecord;
  const format: number = record.format ?? resultFormat;
  if (format === resultFormat) return record;
  const what = `${folder} holds results of format ${format}, but this version of ampmesh reads format ${resultFormat}. Use a newer version.`;
  throw new AmpError('AMP-1903', what, { format });
}

/** @throws AmpError AMP-1502 if the folder has no experiment, AMP-1903 while runs are missing */
export function openResults(folder: string): OpenedResults {
  const record = readRecord(folder);
  if (record === undefined) {
    throw new AmpError(
      'AMP-1502',
      `${folder} holds no experiment. Create one with \`ampmesh sim run --out ${folder}\`.`,
    );
  }
  const store = new RunStore(folder);
  const whole = record.format === undefined ? completeOld(folder, record, store) : record;
  const runs = whole.runs.flatMap((key) => store.find(key) ?? []);
  const finished = new Set(runs.map(({ task }) => task.key));
  const failed = whole.runs.flatMap((key) => (finished.has(key) ? [] : (store.findFailure(key) ?? [])));
  const missing = whole.runs.length - runs.length - failed.length;
  if (missing > 0 || runs.length === 0) {
    const what =
      failed.length === 0
        ? `${missing} of ${whole.runs.length} runs are not finished.`
        : `${runs.length} of ${whole.runs.length} runs succeeded: ${failed.length} failed, and ${missing} did not run. The first error: ${failed[0]!.what}`;
    const todo = failed.length === 0 ? undefined : 'Fix the error, and run the experiment again.';
    throw new AmpError('AMP-1903', what, { missing, failed: failed.length }, undefined, todo);
  }
  return collectResults(whole, runs, failed);
}

export function collectResults(
  record: ExperimentRecord,
  runs: readonly FinishedRun[],
  failed: readonly FailedRun[],
): OpenedResults {
  return { record: { ...record, about: describeOwnMetrics(record.about, runs) }, runs, failed };
}

/**
 * Upgrades an old record: from the current scenario if it matches the stored runs, otherwise from the runs and the
 * summary.
 */
function completeOld(folder: string, old: OldRecord, store: RunStore): ExperimentRecord {
  const how = { scenario: old.scenario, grid: old.grid, seeds: old.seeds, code: old.code };
  const seeds = parseSeeds(old.seeds);
  try {
    const file = openScenario(old.scenario);
    const tasks = planRuns(file, old.grid, seeds, old.code);
    if (tasks.some((task) => store.read(task) !== undefined)) return describeExperiment(file, tasks, how);
  } catch (error) {
    if (!(error instanceof AmpError)) throw error;
  }
  const points = new Set(expandGrid(old.grid).map((point) => JSON.stringify(point)));
  const found = store
    .list()
    .filter(({ task }) => keyOf(task, old.code) === task.key)
    .filter(({ task }) => points.has(JSON.stringify(task.point)) && seeds.includes(task.seed))
    .sort((a, b) => a.task.index - b.task.index);
  const path = join(folder, 'summary.json');
  if (found.length < points.size * seeds.length || !existsSync(path)) {
    throw new AmpError(
      'AMP-1903',
      `The experiment in ${folder} is not finished, and ${old.scenario} has changed since the experiment started.`,
    );
  }
  const summary = JSON.parse(readFileSync(path, 'utf8')) as Summary;
  const thresholds = new Map(
    summary.thresholds.map(({ point: _, value: __, ok: ___, ...threshold }) => [
      JSON.stringify(threshold),
      threshold,
    ]),
  );
  const metrics = Object.keys(summary.points[0]!.metrics);
  const about = {
    name: summary.scenario,
    question: summary.question,
    model: { name: summary.model },
    meanings: {},
    parameters: {},
    thresholds: [...thresholds.values()],
    metrics,
  };
  const { settings } = found[0]!.task;
  return { format: resultFormat, ...how, about, settings, runs: found.map(({ task }) => task.key) };
}
