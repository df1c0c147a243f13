/** The files of a task, and of its result, on this machine's disk. */

import { hash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, rename, rm, writeFile } from 'node:fs/promises';
import { basename, dirname, join, relative } from 'node:path';
import type { Agent } from '../../client/connection/index.ts';
import type { FileReference } from '../../protocol/messages.ts';
import type { TaskShown } from '../../protocol/queue/task-record.ts';
import { createFileNames } from './file-names.ts';
import { makeOutFolder } from './out-folder.ts';

/** Saves files into a folder and returns their paths. No name escapes the folder or overwrites a file. */
export async function saveFiles(
  agent: Agent,
  files: readonly FileReference[],
  folder: string,
): Promise<string[]> {
  const names = createFileNames(folder);
  const paths = files.map((file) => join(folder, names.place(file.name)));
  for (const [at, path] of paths.entries()) {
    await mkdir(dirname(path), { recursive: true });
    await writeFile(path, await agent.blobs.get(files[at]!), { flag: 'wx' });
  }
  return paths;
}

/**
 * Saves a task's result files to `out/QUEUE/INPUT-MARK/`, idempotently. The mark distinguishes tasks with equal inputs,
 * and one task's results before and after a rollback.
 */
export async function saveResultFiles(agent: Agent, task: TaskShown, out: string): Promise<string[]> {
  const { queue, id, fencing, addedAt, input, result } = task;
  if ((result?.files ?? []).length === 0) return [];
  const said = typeof input.value === 'string' ? input.value : (task.label ?? id);
  const mark = hash('sha256', `${id} ${addedAt} ${fencing}`).slice(0, 10);
  // In a file's name, a backslash separates folders.
  const own = `${queue}/${basename(said).replaceAll('\\', '_').slice(0, 60).toWellFormed()}-${mark}`;
  const files = result!.files!.map((file) => ({ ...file, name: `${own}/${file.name}` }));
  makeOutFolder(out);
  const draft = await mkdtemp(join(out, '.fetching-'));
  try {
    const paths: string[] = [];
    for (const whole of await saveFiles(agent, files, draft)) {
      const path = join(out, relative(draft, whole));
      await mkdir(dirname(path), { recursive: true });
      if (!existsSync(path)) await rename(whole, path);
      paths.push(path);
    }
    return paths;
  } finally {
    await rm(draft, { recursive: true, force: true });
  }
}
