/** One run of an experiment, as plain data that can be stored or sent to a worker. */
import { createHash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { toCanonicalJson } from '../../protocol/signing/canonical.ts';
import type { BehaviourProgram } from '../behaviour/index.ts';
import { RunDigest } from '../clock/digest.ts';
import { type FilmPart, filmModel } from '../watch/index.ts';
import { fingerprintCode } from './code-version.ts';
import type { RunResult, ScenarioModel } from './model.ts';
import { resolveScenario, type ScenarioFile } from './scenario-file.ts';
import { refuseSweptServers } from './shared-names.ts';
import { expandGrid, type Point } from './sweep.ts';

export interface RunTask {
  /** The run's position in the experiment, starting at 0. Runs are ordered by grid point, then by seed. */
  readonly index: number;
  readonly model: string;
  readonly point: Point;
  readonly seed: number;
  readonly settings: Readonly<Record<string, unknown>>;
  /** Hash of the run's code, model, settings and seed. A stored run with the same key is reused. */
  readonly key: string;
  /** The user's code as bundled when the run was planned. It is not stored with the result. */
  readonly program?: BehaviourProgram;
  /** Whether the result includes a recording for the report. */
  readonly isRecorded?: boolean;
  /** Whether the run is made twice, with a warning if the results differ. */
  readonly isRepeated?: boolean;
}

export interface FinishedRun {
  readonly task: RunTask;
  readonly result: RunResult;
}

/** A run that ended by an error. */
export interface FailedRun {
  readonly task: RunTask;
  /** The error message. It is a string because it may come from another thread or from a file. */
  readonly what: string;
}

/**
 * Lists all runs of an experiment for the code version `code`, which defaults to the current one.
 * @throws AmpError AMP-1902, AMP-1903
 */
export function planRuns(
  file: ScenarioFile,
  grid: ScenarioFile['sweep'],
  seeds: readonly number[],
  code = fingerprintCode(file, grid),
): readonly RunTask[] {
  const tasks: RunTask[] = [];
  for (const point of expandGrid(grid)) {
    const settings = resolveScenario(file, point);
    const program = file.model.program?.(settings);
    for (const seed of seeds) {
      const named = { index: tasks.length, model: file.model.name, point, seed, settings };
      const task = { ...named, key: keyOf(named, code) };
      tasks.push(program === undefined ? task : { ...task, program });
    }
  }
  refuseSweptServers(tasks);
  return tasks;
}

/** @param code the fingerprint of the code that produces the run */
export function keyOf({ model, settings, seed }: Omit<RunTask, 'key'>, code: string): string {
  return createHash('sha256').update(toCanonicalJson({ code, model, settings, seed })).digest('hex');
}

/** The size of a recording in the report. */
const recordingSize = { framesMax: 200, bytesMax: 3_000_000 };

export function runTask(task: RunTask, models: readonly ScenarioModel[]): FinishedRun {
  const { result } = runOnce(task, models);
  if (!task.isRepeated || isDeepStrictEqual(result, runOnce(task, models).result)) return { task, result };

  const warning = `Two runs with the seed ${task.seed} differed, so these results cannot be repeated exactly. Look for a loop over a set of objects, for a printed address, or for a library with its own clock or randomness.`;
  return { task, result: { ...result, notes: [...(result.notes ?? []), warning] } };
}

function runOnce(task: RunTask, models: readonly ScenarioModel[]): FinishedRun {
  const model = models.find(({ name }) => name === task.model);
  if (model === undefined) throw new RangeError(`there is no model ${task.model}`);
  if (!task.isRecorded) return { task, result: runModel(model, task.settings, task.seed, task.program) };
  const film: FilmPart[] = [];
  const filmed = filmModel(model, (part) => film.push(part), recordingSize);
  return { task, result: { ...runModel(filmed, task.settings, task.seed, task.program), film } };
}

/** Runs a model and extends its digest to cover the metrics, whatever the model's digest includes. */
export function runModel(
  model: ScenarioModel,
  settings: Readonly<Record<string, unknown>>,
  seed: number,
  program?: BehaviourProgram,
): RunResult {
  const result = model.run(settings, seed, program);
  const digest = new RunDigest();
  digest.addText(`${result.digest} ${JSON.stringify([result.metrics, result.series ?? []])}`);
  return { ...result, digest: digest.toString() };
}
