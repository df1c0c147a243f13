/** Replaces a file only once its new content is whole and on the disk. */
import { chmodSync, mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { renameFlushed } from '../../node/internal.ts';

const draftPrefix = '.ampmesh-draft-';
const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
/** The folders of this process's drafts. */
const drafts = new Set<string>();

/** The file keeps its mode. Until the rename, its draft is in a folder that only this user can read. */
export async function replaceFile(path: string, write: (draft: string) => Promise<void>): Promise<void> {
  const folder = mkdtempSync(join(dirname(resolve(path)), draftPrefix));
  const draft = join(folder, 'draft');
  if (drafts.add(folder).size === 1) listen('on');

  try {
    await write(draft);
    const file = await open(draft, 'r+');
    await file.sync().finally(() => file.close());

    const mode = statSync(path, { throwIfNoEntry: false })?.mode;
    if (mode !== undefined) chmodSync(draft, mode);
    renameFlushed(draft, path);
  } finally {
    drafts.delete(folder);
    if (drafts.size === 0) listen('off');
    remove(folder);
  }
}

/** Removes the drafts of killed processes. A process that still writes one can no longer rename it. */
export function removeDrafts(folder: string): void {
  for (const name of readdirSync(folder)) {
    if (name.startsWith(draftPrefix)) remove(join(folder, name));
  }
}

const remove = (folder: string) => rmSync(folder, { recursive: true, force: true });
const removeOwnDrafts = () => drafts.forEach(remove);

function listen(verb: 'on' | 'off'): void {
  for (const signal of signals) process[verb](signal, onSignal);
  process[verb]('exit', removeOwnDrafts);
}

/** A signal that nobody else handles ends the process without running `finally`. */
function onSignal(signal: NodeJS.Signals): void {
  if (process.listenerCount(signal) > 1) return;

  removeOwnDrafts();
  listen('off');
  process.kill(process.pid, signal);
}
