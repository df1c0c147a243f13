/** The repositories of a shared folder: its own, and with consent those in its subfolders. */

import { existsSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';
import { laterHistory } from '../../../migrations/apps/share-consent.ts';
import { countOf } from '../../../protocol/formatting/count-of.ts';
import type { Listing } from '../../documents/host/list-folder.ts';
import {
  type FolderHistoryInit,
  type HistoryRequest,
  hasWholeHistory,
  historyName,
  openFolderHistory,
} from '../kinds/git/folder-history.ts';
import type { GitInput } from '../kinds/git/git-input.ts';
import type { Inclusion } from './inclusions.ts';

/** Of a request's time, the rest is left for reading. */
const listingShare = 0.7;
const concurrency = 4;

/** The subfolders that are repositories, each with a final `/`. */
export function listRepositories({ folders: [root = '', ...below] }: Listing): string[] {
  return below
    .filter((path) => existsSync(join(path, '.git')))
    .map((path) => `${relative(root, path).replaceAll(sep, '/')}/`);
}

export function openFolderHistories(
  init: Omit<FolderHistoryInit, 'wantsDeleted'>,
  include: readonly Inclusion[],
) {
  const stopped = new AbortController();
  const open = (prefix: string) =>
    openFolderHistory({ ...init, wantsDeleted: include.includes('deleted'), signal: stopped.signal }, prefix);
  const rootPrefixes = include.includes('history') ? [''] : [];
  let histories = new Map(rootPrefixes.map((prefix) => [prefix, open(prefix)]));
  let listed: ReadonlySet<string> = new Set();
  let nested: readonly string[] = [];

  return {
    update(listing: Listing): void {
      listed = new Set(listing.files.map(({ file }) => file));
      nested = listRepositories(listing);
      // A folder of repositories lacks nothing if it has no history of its own.
      const outer = nested.length === 0 || isInRepository(init.folder) ? rootPrefixes : [];
      const prefixes = include.includes('repositories') ? [...outer, ...nested] : rootPrefixes;
      histories = new Map(prefixes.map((prefix) => [prefix, histories.get(prefix) ?? open(prefix)]));
    },
    listNames: () => [...histories.keys()].map((prefix) => prefix + historyName),
    listWaiting: () => (histories.size > 0 && !hasWholeHistory(init) ? [laterHistory] : []),
    async read(request: HistoryRequest, isWanted: (file: string) => boolean): Promise<GitInput[]> {
      const deadlineAtMs = Date.now() + listingShare * (request.deadlineAtMs - Date.now());
      const pending = [...histories].filter(([prefix]) => isWanted(prefix + historyName)).entries();
      const inputs: GitInput[] = [];
      async function work(): Promise<void> {
        for (const [at, [, read]] of pending) inputs[at] = await read(listed, { ...request, deadlineAtMs });
      }
      await Promise.all(Array.from({ length: concurrency }, work));
      return inputs;
    },
    /** For `ampmesh status`. */
    describe(): string[] {
      const parts = rootPrefixes.length > 0 ? [historyName] : [];
      if (rootPrefixes.length === 0 && existsSync(join(init.folder, '.git'))) {
        parts.push('no git history (see --include)');
      }
      if (nested.length === 0) return parts;
      const ofNested = `git history of ${countOf(nested.length, 'subfolder')}`;
      return [
        ...parts,
        include.includes('repositories') ? ofNested : `no ${ofNested} (see --include repositories)`,
      ];
    },
    close: () => stopped.abort(),
  };
}

function isInRepository(folder: string): boolean {
  if (existsSync(join(folder, '.git'))) return true;
  return dirname(folder) !== folder && isInRepository(dirname(folder));
}
