/** Runs a command for one queue task, in a temporary folder that holds the task's files and state. */
import { readFileSync } from 'node:fs';
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import type { Agent } from '../../client/connection/index.ts';
import type { QueuedTask } from '../../client/queue/index.ts';
import { limits } from '../../protocol/limits.ts';
import { saveFiles } from '../files/task-files.ts';
import { runToEnd } from './member-process.ts';

export async function runInFolder(
  agent: Agent,
  task: QueuedTask<unknown, string>,
  words: readonly string[],
): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'ampmesh-task-'));
  const places = {
    TASK_IN: join(folder, 'in'),
    TASK_OUT: join(folder, 'out'),
    TASK_STATE: join(folder, 'state'),
  };
  try {
    await Promise.all([
      mkdir(places.TASK_IN),
      mkdir(places.TASK_OUT),
      writeFile(places.TASK_STATE, task.state ?? ''),
    ]);
    // The state is whatever the file holds when a checkpoint is due.
    Object.defineProperty(task, 'state', {
      get: () => readFileSync(places.TASK_STATE, 'utf8') || undefined,
      set: () => undefined,
    });
    const [TASK_FILE = ''] = await saveFiles(agent, task.files, places.TASK_IN);
    const output = await runProgram(task, words, { ...places, TASK_FILE });
    for (const entry of await readdir(places.TASK_OUT, { recursive: true, withFileTypes: true })) {
      const path = join(entry.parentPath, entry.name);
      if (!entry.isFile()) continue;
      task.attach(
        await agent.blobs.put(
          relative(places.TASK_OUT, path),
          'application/octet-stream',
          await readFile(path),
        ),
      );
    }
    return output;
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

async function runProgram(
  { id, attempt, value, signal }: QueuedTask<unknown, string>,
  words: readonly string[],
  places: Readonly<Record<string, string>>,
): Promise<string> {
  const line = typeof value === 'string' ? value : JSON.stringify(value ?? null);
  const command = words.map((word, at) => (at > 0 && word === '{}' ? line : word));
  const env = { ...places, TASK_ID: id, TASK_ATTEMPT: String(attempt) };
  const advice = 'write files to $TASK_OUT instead';
  const printed = await runToEnd(command, { line, env, signal, bytesMax: limits.longBytesMax, advice });
  return printed.replace(/\r?\n$/, '');
}
