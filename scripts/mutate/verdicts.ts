/** The folder through which the command and the processes of its tests exchange the mutated sources and the verdicts. */
import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

export type Verdict = 'noticed' | 'survived';

/** The global function that gets a mutant's id, and returns whether that mutant is active. */
export const switchName = '__isMutant';
export const runFolderVariable = 'AMPMESH_MUTATE_FOLDER';
/** The instrumented code by the URL of its file, as JSON. */
export const sourcesFile = 'sources.json';
const verdictsFile = 'verdicts.jsonl';

export function addVerdicts(folder: string, verdicts: ReadonlyMap<number, Verdict>): void {
  appendFileSync(join(folder, verdictsFile), `${JSON.stringify([...verdicts])}\n`);
}

/** Returns the last verdict on each mutant that a test has reached. */
export function readVerdicts(folder: string): Map<number, Verdict> {
  const path = join(folder, verdictsFile);
  const lines = existsSync(path) ? readFileSync(path, 'utf8').trim().split('\n') : [];
  return new Map(lines.flatMap((line) => JSON.parse(line)));
}
