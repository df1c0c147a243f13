/**
 * Fingerprints the code behind a result. Finished runs are cached, so their key must cover everything that could change
 * a metric: the sources, the dependency versions, and the scenario's behaviour with its imports.
 */
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { readPackageInfo } from '../../node/package-info.ts';
import { resolveScenario, type ScenarioFile } from './scenario-file.ts';
import { expandGrid } from './sweep.ts';

/** The source folders whose code runs in a simulation. */
const folders = [
  'protocol',
  'analysis',
  'crdt',
  'discovery',
  'client',
  'node',
  'apps',
  'server',
  'sim',
  'extras/sim/models',
];
/** Read once, because a process keeps running the code that it has loaded. */
let sourcesHash: string | undefined;

/**
 * Returns a 16-digit hexadecimal fingerprint of an experiment's code. A published package is identified by its version
 * instead of its sources.
 */
export function fingerprintCode(file: ScenarioFile, grid: ScenarioFile['sweep']): string {
  const hash = createHash('sha256');
  const own = fileURLToPath(import.meta.url);
  const { root, version, dependencies, devDependencies } = readPackageInfo();
  hash.update(JSON.stringify({ version, dependencies, devDependencies }));
  if (own.endsWith('.ts')) {
    const present = folders.filter((folder) => existsSync(join(root, folder)));
    sourcesHash ??= hashSources(root, present);
    hash.update(sourcesHash);
  }
  const programs = expandGrid(grid).flatMap(
    (point) => file.model.program?.(resolveScenario(file, point)) ?? [],
  );
  for (const own of [...new Set(programs.map((program) => program.hash))].sort()) hash.update(own);
  return hash.digest('hex').slice(0, 16);
}

/** Hashes the names and contents of all TypeScript files in `folders`, except tests. */
export function hashSources(root: string, folders: readonly string[]): string {
  const hash = createHash('sha256');
  for (const folder of folders) addSources(hash, root, folder);
  return hash.digest('hex');
}

type Hash = ReturnType<typeof createHash>;

function addSources(hash: Hash, root: string, folder: string): void {
  const entries = readdirSync(join(root, folder), { withFileTypes: true });
  for (const entry of entries.sort((a, b) => (a.name < b.name ? -1 : 1))) {
    const path = `${folder}/${entry.name}`;
    if (entry.isDirectory()) addSources(hash, root, path);
    else if (/(?<!\.test)\.ts$/.test(entry.name)) addFile(hash, path, join(root, path));
  }
}

function addFile(hash: Hash, name: string, path: string): void {
  // Normalise line endings, which a checkout may have changed.
  const text = readFileSync(path, 'utf8').replaceAll('\r\n', '\n');
  hash.update(`${name}\0${text.length}\0${text}`);
}
