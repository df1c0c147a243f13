/** Moves results that are about to be replaced to `earlier/N`, so that a folder never mixes two experiments. */
import { copyFileSync, existsSync, linkSync, mkdirSync, readdirSync, renameSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { findChanged } from '../behaviour/index.ts';
import { type ExperimentRecord, readRecord, recordFile } from './results-folder.ts';
import { RunStore } from './run-store.ts';

/** Receives a sentence that says which files were moved, and where. */
export type OnMoved = (sentence: string) => void;

/** The files that are derived from the runs, except for the figures. */
export const outputFiles = [
  'summary.json',
  'metrics.csv',
  'answers.jsonl',
  'agents.csv',
  'calls.jsonl',
  'junit.xml',
  'report.html',
  'resolved.json',
  'manifest.json',
] as const;

/**
 * Call before `next` is written to the folder. Results of another experiment, or of inputs that have changed since,
 * become a complete results folder of their own. Their runs also stay in place for reuse.
 */
export function keepEarlierResults(
  folder: string,
  next: Pick<ExperimentRecord, 'code'> & Partial<Pick<ExperimentRecord, 'runs' | 'about'>>,
  onMoved?: OnMoved,
): void {
  const before = readRecord(folder) as Partial<ExperimentRecord> | undefined;
  if (before === undefined) return;
  const files = [...listFigures(folder), ...outputFiles.filter((name) => existsSync(join(folder, name)))];
  if (files.length === 0) return;
  const store = new RunStore(folder);
  const isSame = JSON.stringify([before.runs, before.about]) === JSON.stringify([next.runs, next.about]);
  if (isSame && !before.runs?.some((key) => findChanged(store.find(key)?.result.outside))) return;
  const target = createTarget(folder);
  copyFileSync(join(folder, recordFile), join(target, recordFile));
  // A record of the first release does not list its runs.
  const names = before.runs && new Set(before.runs.map((key) => key.slice(0, 32)));
  linkRuns(folder, target, (name) => names?.has(name.slice(0, 32)) ?? true);
  move(files, folder, target);
  onMoved?.(`${folder} held the results of another experiment. Its report and data are now in ${target}.`);
}

/** Moves the figures that are not among `current`. Earlier releases left such figures behind. */
export function keepStaleFigures(folder: string, current: readonly string[], onMoved?: OnMoved): void {
  const files = listFigures(folder, current);
  if (files.length === 0) return;
  const target = createTarget(folder);
  move(files, folder, target);
  onMoved?.(`Figures that do not belong to this report are now in ${join(target, 'figures')}.`);
}

/** A figure is an SVG file with a CSV file of the same name. Other files are the user's own. */
function listFigures(folder: string, except: readonly string[] = []): readonly string[] {
  const path = join(folder, 'figures');
  const files = new Set(existsSync(path) ? readdirSync(path) : []);
  return [...files]
    .flatMap((file) => /^([A-Za-z0-9-]+)\.svg$/.exec(file)?.[1] ?? [])
    .filter((name) => files.has(`${name}.csv`) && !except.includes(name))
    .flatMap((name) => [`figures/${name}.svg`, `figures/${name}.csv`]);
}

function createTarget(folder: string): string {
  const parent = join(folder, 'earlier');
  mkdirSync(parent, { recursive: true });
  const numbers = readdirSync(parent).map(Number).filter(Number.isSafeInteger);
  const target = join(parent, String(Math.max(0, ...numbers) + 1));
  mkdirSync(target);
  return target;
}

/** Hard links take no space. The store replaces its files and never changes one, so a link keeps its content. */
function linkRuns(folder: string, target: string, isWanted: (name: string) => boolean): void {
  mkdirSync(join(target, 'runs'));
  for (const name of readdirSync(join(folder, 'runs'))) {
    if (!isWanted(name) || name.endsWith('.part')) continue;
    const from = join(folder, 'runs', name);
    const to = join(target, 'runs', name);
    try {
      linkSync(from, to);
    } catch {
      // Some file systems have no hard links.
      copyFileSync(from, to);
    }
  }
}

function move(files: readonly string[], folder: string, target: string): void {
  for (const file of files) {
    mkdirSync(dirname(join(target, file)), { recursive: true });
    renameSync(join(folder, file), join(target, file));
  }
}
