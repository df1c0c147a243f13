import { rm } from 'node:fs/promises';
import { createTaskFolder } from '../../host/watchdog.ts';
import { createWorkingCopy, readIdentity, type WorkingCopy } from '../git/index.ts';

/** Lends `use` a checkout of `commit`, and removes it afterwards. */
export async function withWorkingCopy<Result>(
  source: string,
  commit: string,
  signal: AbortSignal,
  use: (copy: WorkingCopy) => Promise<Result>,
): Promise<Result> {
  const folder = createTaskFolder();
  try {
    const identity = await readIdentity(source, 'ampmesh merge queue');
    return await use(await createWorkingCopy({ source, commit, folder, identity, signal }));
  } finally {
    await rm(folder, { recursive: true, force: true, maxRetries: 3 });
  }
}
