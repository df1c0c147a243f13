/** The folder for results. Answers quote their sources, so they must not be committed by accident. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';

const defaultName = 'ampmesh-out';

/** Creates `out`. If it or its parent is `ampmesh-out`, that folder ignores itself in git. Other folders are the user's. */
export function makeOutFolder(out: string): void {
  mkdirSync(out, { recursive: true });
  const own = [resolve(out), dirname(resolve(out))].find((folder) => basename(folder) === defaultName);
  if (own === undefined) return;

  try {
    writeFileSync(join(own, '.gitignore'), '*\n', { flag: 'wx' });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
  }
}
