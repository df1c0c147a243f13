/** What a folder has, at the moment that its owner adds it, of the things that need consent. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { listFolder } from '../../documents/host/list-folder.ts';
import { createClassifier } from './classify-file.ts';
import { listRepositories } from './folder-histories.ts';
import { type Inclusion, inclusions } from './inclusions.ts';

const listedFilesMax = 50_000;

/** Any log counts, because it will grow and be compressed. */
export function findInclusions(folder: string, exclude: readonly string[] | undefined): Inclusion[] {
  const listing = listFolder(folder, listedFilesMax, { exclude });
  const files = createClassifier()(listing.files);
  const found = new Set(files.map(({ kind, needs }) => needs ?? (kind === 'log' ? 'logs' : undefined)));
  if (existsSync(join(folder, '.git'))) found.add('history');
  if (listRepositories(listing).length > 0) found.add('repositories');
  if (found.has('databases') || found.has('repositories') || found.has('history')) found.add('queries');
  return inclusions.filter((inclusion) => found.has(inclusion));
}
