/** The files of a folder that have left it since its epoch last grew. A change to any other file outdates no answer. */
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { AgentStore } from '../../../client/connection/index.ts';
import { isDiskFullError } from '../../../node/internal.ts';
import type { DocumentAccess } from '../../documents/client/index.ts';
import { hasAnnounced } from '../../documents/host/announce-summary.ts';
import { historyName } from '../kinds/git/folder-history.ts';

const bucket = 'sent-files-1';
/** Present while the list is complete. No file has this name. */
const completeKey = '/';

export function trackSentFiles(store: AgentStore, agentFolder: string) {
  /** Marks the list as incomplete. An empty file fits on a full disk. */
  const gapFile = join(agentFolder, 'sent-files-incomplete');
  const has = (key: string) => store.load(bucket, key) !== undefined;

  function reset(): void {
    for (const key of store.keys(bucket)) store.save(bucket, key, null);
    store.save(bucket, completeKey, '');
    rmSync(gapFile, { force: true });
  }
  // An earlier release has kept no list.
  if (!hasAnnounced(store)) reset();

  return {
    reset,
    hasHistory: () => existsSync(gapFile) || store.keys(bucket).some((sent) => sent.endsWith(historyName)),
    note({ action, files }: DocumentAccess): void {
      try {
        // A query names only some of its tables, and no files.
        if (action === 'query' && files.length > 0) store.save(bucket, completeKey, null);
        for (const { file } of files) if (!has(file)) store.save(bucket, file, '');
      } catch (error) {
        if (!isDiskFullError(error)) throw error;
        writeFileSync(gapFile, '');
      }
    },
    /** The entries of an archive lie below its name. */
    mayHaveLeft(files: readonly string[]): boolean {
      if (files.length === 0 || !has(completeKey) || existsSync(gapFile)) return files.length > 0;
      const changed = new Set(files);
      return store
        .keys(bucket)
        .some((sent) =>
          sent.split('/').some((_, at, steps) => changed.has(steps.slice(0, at + 1).join('/'))),
        );
    },
  };
}
