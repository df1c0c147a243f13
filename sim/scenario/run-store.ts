/**
 * Stores finished runs atomically, one file per run key, so that an experiment can be resumed, sharded and merged. Each
 * run's events go to a separate JSONL file that is never read back.
 */
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { writePrivateFile } from '../../node/local/private-file.ts';
import type { FilmPart } from '../watch/index.ts';
import type { FailedRun, FinishedRun, RunTask } from './run-task.ts';

/** Version of the result format. Files without a version are read as this one. */
export const resultFormat = 1;

export class RunStore {
  readonly #folder: string;

  constructor(experimentFolder: string) {
    this.#folder = join(experimentFolder, 'runs');
    mkdirSync(this.#folder, { recursive: true });
  }

  /** Returns the stored run of a task, if one exists with the same settings and with the recording that it needs. */
  read(task: RunTask): FinishedRun | undefined {
    if (task.isRecorded && !existsSync(this.#filmPath(task))) return undefined;
    const run = this.find(task.key);
    return run === undefined ? undefined : { task, result: run.result };
  }

  /** Gives a reused run its place in this experiment. An equal run of another one has another index and point. */
  relabel(task: RunTask): void {
    const run = this.find(task.key)!;
    const { index, point } = task;
    if (JSON.stringify([run.task.index, run.task.point]) === JSON.stringify([index, point])) return;
    const text = JSON.stringify({ ...run, task: { ...run.task, index, point } }, null, 1);
    replaceFile(join(this.#folder, runFileOf(task)), `${text}\n`);
  }

  /** Returns the stored run with this task key, if one exists. */
  find(key: string): FinishedRun | undefined {
    let text: string;
    try {
      text = readFileSync(join(this.#folder, runFileOf({ key })), 'utf8');
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
      throw error;
    }
    const run = JSON.parse(text) as FinishedRun;
    return run.task.key === key ? run : undefined;
  }

  /** Returns all stored runs, including those of other code versions. */
  list(): readonly FinishedRun[] {
    const names = readdirSync(this.#folder).filter((name) => /^[0-9a-f]{32}\.json$/.test(name));
    return names
      .sort()
      .map((name) => JSON.parse(readFileSync(join(this.#folder, name), 'utf8')) as FinishedRun);
  }

  /** Stores a run and returns it without its events, to save memory. */
  write({ task, result }: FinishedRun): FinishedRun {
    const { events, edgeList, film, agentRows, calls, ...kept } = result;
    const { program: _, isRecorded: __, isRepeated: ___, ...named } = task;
    const path = join(this.#folder, runFileOf(task));
    // Write the events first, so that a finished run always has them.
    if (events !== undefined) {
      replaceFile(
        join(this.#folder, eventsFileOf(task)),
        events.map((event) => `${JSON.stringify(event)}\n`).join(''),
      );
    }
    if (edgeList !== undefined) replaceFile(join(this.#folder, edgesFileOf(task)), edgeList);
    if (agentRows !== undefined) replaceFile(this.#rowsPath(task), agentRows);
    if (calls !== undefined) {
      replaceFile(this.#callsPath(task), calls.map((call) => `${JSON.stringify(call)}\n`).join(''));
    }
    if (film !== undefined) replaceFile(this.#filmPath(task), JSON.stringify(film));
    const run = { format: resultFormat, task: named, result: kept };
    replaceFile(path, `${JSON.stringify(run, null, 1)}\n`);
    rmSync(this.#failurePath(task.key), { force: true });
    return { task, result: kept };
  }

  /** Stores the error of a failed run. A later success deletes it. */
  writeFailure({ task, what }: FailedRun): void {
    const { program: _, ...named } = task;
    const text = JSON.stringify({ format: resultFormat, task: named, what }, null, 1);
    replaceFile(this.#failurePath(task.key), `${text}\n`);
  }

  findFailure(key: string): FailedRun | undefined {
    const path = this.#failurePath(key);
    return existsSync(path) ? (JSON.parse(readFileSync(path, 'utf8')) as FailedRun) : undefined;
  }

  findFilm(task: RunTask): readonly FilmPart[] | undefined {
    const path = this.#filmPath(task);
    return existsSync(path) ? JSON.parse(readFileSync(path, 'utf8')) : undefined;
  }

  readAgentRows(task: RunTask): string {
    return readFileSync(this.#rowsPath(task), 'utf8');
  }

  /** The JSON lines of a run's transcript. */
  readCalls(task: RunTask): readonly string[] {
    const path = this.#callsPath(task);
    return existsSync(path) ? readFileSync(path, 'utf8').split('\n').slice(0, -1) : [];
  }

  #callsPath({ key }: RunTask): string {
    return join(this.#folder, `${key.slice(0, 32)}.calls.jsonl`);
  }

  #rowsPath({ key }: RunTask): string {
    return join(this.#folder, `${key.slice(0, 32)}.agents.csv`);
  }

  #filmPath({ key }: RunTask): string {
    return join(this.#folder, `${key.slice(0, 32)}.film.json`);
  }

  #failurePath(key: string): string {
    return join(this.#folder, `${key.slice(0, 32)}.failed.json`);
  }
}

/** Leaves hard links to the old file unchanged. Results may be read by everybody whom the umask allows. */
const replaceFile = (path: string, text: string) => writePrivateFile(path, text, 0o666);

/** Returns the name of a run's result file in `runs/`. */
export function runFileOf({ key }: Pick<RunTask, 'key'>): string {
  return `${key.slice(0, 32)}.json`;
}

/** The name of a run's event log within `runs/`, for models that record events. */
export function eventsFileOf({ key }: RunTask): string {
  return `${key.slice(0, 32)}.events.jsonl`;
}

/** The name of a run's edge list within `runs/`. */
export function edgesFileOf({ key }: RunTask): string {
  return `${key.slice(0, 32)}.edges.csv`;
}
