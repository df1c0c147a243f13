/** Runs a command for one queue task. The environment tells it where its files and its state are. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Agent } from '../../../client/connection/index.ts';
import type { QueuedTask } from '../../../client/queue/index.ts';
import { runCommand } from '../../host/member-process.ts';
import { withTaskFolder } from './task-folder.ts';

/** The limit of files in a queue request. */
const outputCountMax = 256;

export async function runInFolder(
  agent: Agent,
  task: QueuedTask<unknown, string>,
  words: readonly string[],
): Promise<string> {
  const line = typeof task.value === 'string' ? task.value : JSON.stringify(task.value ?? null);
  const command = words.map((word, at) => (at > 0 && word === '{}' ? line : word));
  const input = { files: task.files, from: task.owner, outputCountMax };
  const { value, attachments } = await withTaskFolder(agent, input, ({ folder, files, out }) => {
    const env = {
      TASK_ID: task.id,
      TASK_ATTEMPT: String(task.attempt),
      TASK_IN: join(folder, 'in'),
      TASK_FILE: files[0]?.path ?? '',
      TASK_OUT: out,
      TASK_STATE: join(folder, 'state'),
    };
    writeFileSync(env.TASK_STATE, task.state ?? '');
    // The state is whatever the file holds when a checkpoint is due.
    Object.defineProperty(task, 'state', {
      get: () => readFileSync(env.TASK_STATE, 'utf8') || undefined,
      set: () => undefined,
    });
    return runCommand(command, { line, env, out, outName: '$TASK_OUT', signal: task.signal });
  });
  task.attach(...attachments);
  return value.replace(/\r?\n$/, '');
}
