/** Runs an experiment and writes its results folder: runs, table, summary, test report, manifest and HTML report. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { idOf } from '../../analysis/recording.ts';
import { AmpError } from '../../protocol/errors.ts';
import { stringifyCsv } from '../../protocol/formatting/csv.ts';
import { findChanged } from '../behaviour/index.ts';
import type { CallModel } from '../llm/index.ts';
import { fingerprintCode } from './code-version.ts';
import { resolveKeys } from './deprecated-names.ts';
import { keepEarlierResults, keepStaleFigures, type OnMoved, type outputFiles } from './earlier-results.ts';
import { drawFigures } from './figures.ts';
import { findUsage } from './llm-responses.ts';
import { listSettings } from './methods.ts';
import { chooseRecorded, type FormatFilm, formatRecordings } from './recordings.ts';
import { formatReport } from './report.ts';
import { collectResults, describeExperiment, type OpenedResults, writeRecord } from './results-folder.ts';
import { RunStore } from './run-store.ts';
import { type FailedRun, type FinishedRun, planRuns } from './run-task.ts';
import { type RunnerInit, runTasks } from './runner.ts';
import type { ScenarioFile } from './scenario-file.ts';
import { formatJunit, formatMetricsCsv, formatSummary, type Summary, summarise } from './summary.ts';
import { parseSeeds } from './sweep.ts';

export interface ExperimentInit extends Omit<RunnerInit, 'store' | 'failed'> {
  /** The output folder. The same experiment in it is resumed, and another one is moved to `earlier/`. */
  readonly folder: string;
  /** The scenario's name in printed commands. @default its path */
  readonly scenario?: string;
  /** Replaces the scenario's own grid, key by key. */
  readonly grid?: ScenarioFile['sweep'];
  /** Replaces the scenario's seeds: `1..30`. */
  readonly seeds?: string;
  /** The code fingerprint of the runs. @default that of the current code */
  readonly code?: string;
  /** Extra fields for the manifest: version, host and command. */
  readonly manifest?: Readonly<Record<string, unknown>>;
  /** Without it, the report has no recordings. */
  readonly formatFilm?: FormatFilm | undefined;
  readonly onMoved?: OnMoved;
}

export interface ExperimentResult {
  /** The summary, or `undefined` if runs are missing: after an abort, in a single shard, or when all runs failed. */
  readonly summary: Summary | undefined;
  /** The finished runs and the experiment's description. */
  readonly results: OpenedResults;
  /** Ids of the requests that were sent to a server, because they had no recorded response. */
  readonly newCallIds: ReadonlySet<string>;
}

/** Exit status of a command whose thresholds failed. */
export const thresholdFailedStatus = 99;

/**
 * Performs the missing runs, and writes the results if all runs are then finished. @throws AmpError AMP-1902, AMP-1903
 */
export async function runExperiment(file: ScenarioFile, init: ExperimentInit): Promise<ExperimentResult> {
  const {
    folder,
    grid: own,
    seeds = file.seeds,
    scenario = file.path,
    manifest,
    code: given,
    formatFilm,
    onMoved,
    ...runner
  } = init;
  const grid = { ...file.sweep, ...resolveKeys(own ?? {}, file.parameters) };
  const code = given ?? fingerprintCode(file, grid);
  const planned = planRuns(file, grid, parseSeeds(seeds), code);
  const recorded = new Set(chooseRecorded(planned));
  const tasks = planned.map((task) => (recorded.has(task) ? { ...task, isRecorded: true } : task));
  const record = describeExperiment(file, tasks, { scenario, grid, seeds, code });
  keepEarlierResults(folder, record, onMoved);
  writeRecord(folder, record);
  const failed: FailedRun[] = [];
  const startMs = performance.now();
  const newCallIds = new Set<string>();
  const runs = await runTasks(tasks, {
    ...runner,
    callModel: runner.callModel && trackCalls(runner.callModel, newCallIds),
    store: new RunStore(folder),
    failed: (run) => failed.push(run),
  });
  const results = collectResults(
    record,
    runs,
    failed.sort((a, b) => a.task.index - b.task.index),
  );
  if (runs.length === 0 || runs.length + failed.length < tasks.length) {
    return { results, newCallIds, summary: undefined };
  }
  refuseMixture(runs);
  const wallMs = Math.round(performance.now() - startMs);
  const python = tasks.find(({ program }) => program?.python)?.program?.python;
  const summary = writeResults(results, folder, { ...manifest, python, wallMs }, formatFilm, onMoved);
  return { results, newCallIds, summary };
}

function trackCalls(call: CallModel, ids: Set<string>): CallModel {
  const tracked: CallModel = (settings, question) => {
    ids.add(idOf(question));
    return call(settings, question);
  };
  tracked.close = async () => call.close?.();
  return tracked;
}

/** @throws AmpError AMP-1903 when a file that behaviours read was changed while they ran */
function refuseMixture(runs: readonly FinishedRun[]): void {
  const changed = runs.map(({ result }) => findChanged(result.outside)).find((name) => name !== undefined);
  if (changed === undefined) return;
  const what = `The ${changed} changed during the experiment. Repeat the command to rerun the runs that read the old version.`;
  throw new AmpError('AMP-1903', what, { changed });
}

/** Joins the runs' tables of agents, one run at a time, because together they may exceed the memory. */
function writeAgentRows(folder: string, runs: readonly FinishedRun[]): void {
  const store = new RunStore(folder);
  const toLine = (cells: readonly unknown[]) => stringifyCsv([cells.map(String)], '\n').trimEnd();
  for (const [at, { task }] of runs.entries()) {
    const [head, ...rows] = store.readAgentRows(task).split('\n').slice(0, -1);
    const start = toLine([task.index, task.seed, ...Object.values(task.point)]);
    const lines = rows.map((row) => `${start},${row}\n`);
    if (at === 0) lines.unshift(`${toLine(['run', 'seed', ...Object.keys(task.point)])},${head}\n`);
    writeFileSync(join(folder, 'agents.csv'), lines.join(''), { flag: at === 0 ? 'w' : 'a' });
  }
}

/** Joins the runs' transcripts, one run at a time. A parameter with the name of a column gets the prefix `parameter.`. */
function writeCalls(folder: string, runs: readonly FinishedRun[]): void {
  const store = new RunStore(folder);
  for (const [at, { task }] of runs.entries()) {
    const lines = store.readCalls(task).map((line) => {
      const call = { run: task.index, seed: task.seed, ...JSON.parse(line) };
      const point = Object.entries(task.point).map(([name, value]) => [
        name in call || name === 'value' ? `parameter.${name}` : name,
        value,
      ]);
      return `${JSON.stringify({ ...call, ...Object.fromEntries(point) })}\n`;
    });
    writeFileSync(join(folder, 'calls.jsonl'), lines.join(''), { flag: at === 0 ? 'w' : 'a' });
  }
}

/** Write table, summary, test report and page of finished runs. */
export function writeResults(
  { record, runs, failed }: OpenedResults,
  folder: string,
  manifest: Readonly<Record<string, unknown>> = {},
  formatFilm?: FormatFilm,
  onMoved?: OnMoved,
): Summary {
  const { about, settings } = record;
  const summary = summarise(about, runs, failed);
  const write = (name: (typeof outputFiles)[number] | `figures/${string}`, text: string) =>
    writeFileSync(join(folder, name), text);
  write('summary.json', formatSummary(summary));
  write('metrics.csv', formatMetricsCsv(runs, about.metrics));
  const answers = runs.flatMap(({ task: { point, seed }, result: { cases = [] } }) =>
    cases.map(({ metrics, ...fields }) => `${JSON.stringify({ point, seed, ...fields, ...metrics })}\n`),
  );
  if (answers.length > 0) write('answers.jsonl', answers.join(''));
  if ('rows' in settings) writeAgentRows(folder, runs);
  if (findUsage(runs) !== undefined) writeCalls(folder, runs);
  write('junit.xml', formatJunit(summary));
  const figures = drawFigures(about, summary, runs);
  const tasks = [...runs, ...failed].map(({ task }) => task);
  const recordings = formatFilm && formatRecordings(tasks, new RunStore(folder), formatFilm);
  write('report.html', formatReport(record, summary, runs, figures, recordings));
  keepStaleFigures(
    folder,
    figures.map(({ name }) => name),
    onMoved,
  );
  mkdirSync(join(folder, 'figures'), { recursive: true });
  for (const { name, svg, csv } of figures) {
    write(`figures/${name}.svg`, svg);
    write(`figures/${name}.csv`, csv);
  }
  const agentFiles = runs.flatMap(({ result }) => result.agentFiles ?? []);
  const resolved = {
    scenario: about.name,
    parameters: about.parameters,
    settings,
    points: listSettings(runs),
    ...(agentFiles.length > 0 && { agentFiles: Object.assign({}, ...agentFiles) }),
  };
  write('resolved.json', `${JSON.stringify(resolved, null, 2)}\n`);
  const seeds = [...new Set(runs.map(({ task }) => task.seed))];
  write(
    'manifest.json',
    `${JSON.stringify({ ...manifest, seeds, digest: summary.digest, runCount: runs.length }, null, 2)}\n`,
  );
  return summary;
}
