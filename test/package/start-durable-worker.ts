/** Starts a worker program of this folder with the client of any release. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { openSharedVenv } from '../python/venv.ts';

export interface WorkerInit {
  /** `durable` stands for `durable-worker.ts` and `durable_worker.py`. */
  readonly kind: 'durable' | 'paying' | 'travel';
  readonly language: string;
  /** Of the agent and of its skill. @default language */
  readonly name?: string;
  /** Further arguments of the program. */
  readonly words?: readonly string[];
  /** The folder of the release's source. */
  readonly release: string;
  readonly home: string;
  readonly node: { readonly url: string; readonly token: string };
}

/** Returns the function that stops the worker. */
export async function startDurableWorker(init: WorkerInit): Promise<() => Promise<unknown>> {
  const { kind, language, name = language, words = [], release, home, node } = init;
  const [program, ...script] =
    language === 'python'
      ? [(await openSharedVenv()).python, '-B', join(import.meta.dirname, `${kind}_worker.py`)]
      : [process.execPath, join(import.meta.dirname, `${kind}-worker.ts`)];
  const child = spawn(program!, [...script, name, release, ...words], {
    stdio: ['ignore', 'inherit', 'inherit'],
    env: {
      NODE_COMPILE_CACHE: process.env.NODE_COMPILE_CACHE,
      PYTHONPATH: join(release, 'python'),
      AMPMESH_HOME: home,
      AMPMESH_NODE: node.url,
      AMPMESH_TOKEN: node.token,
    },
  });
  onTestFinished(() => void child.kill('SIGKILL'));

  const exited = once(child, 'exit');
  return () => {
    child.kill('SIGTERM');
    return exited;
  };
}
