/** What a repository keeps of its latest search. The holdout command is only here, so that no worker sees it. */
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { findGitFolder, findRepository } from '../../apps/build/git/index.ts';
import { writePrivateFile } from '../../node/local/private-file.ts';
import type { SearchReport } from './describe-search.ts';

export interface SavedSearch {
  readonly id: string;
  readonly branch: string;
  /** The flags that a resumed search uses again. */
  readonly flags: Readonly<Record<string, unknown>>;
  readonly holdout?: string | undefined;
  /** Kept, because repeating the final test would let noise pass sooner or later. */
  readonly report?: SearchReport;
  /** All final checks could run. */
  readonly isFinal?: boolean;
}

async function findFile(): Promise<string | undefined> {
  const repository = await findRepository('.');
  return repository && join(await findGitFolder('.'), 'ampmesh-search.json');
}

export async function readSavedSearch(): Promise<SavedSearch | undefined> {
  const file = await findFile();
  return file && existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : undefined;
}

export async function saveSearch(saved: SavedSearch | undefined): Promise<void> {
  const file = (await findFile())!;
  if (saved === undefined) rmSync(file, { force: true });
  else writePrivateFile(file, JSON.stringify(saved));
}
