/** Starts an app that a team built and sends it requests, to check that it works. */
import { spawn } from 'node:child_process';
import { readFirstLine } from '../../node/local/spawn-node.ts';
import type { AmpError } from '../../protocol/errors.ts';

export interface AppCheck {
  readonly url: string;
  readonly lines: readonly string[];
  stop(): void;
}

const startTimeoutMs = 10_000;
const readUrl = (line: string) => /"url":"([^"]+)"/.exec(line)?.[1];

/** Starts `node start.js` in the folder and sends it test requests. */
export async function startAndCall(folder: string): Promise<AppCheck> {
  const child = spawn(process.execPath, ['start.js'], {
    cwd: folder,
    env: { PATH: process.env.PATH, PORT: '0' },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const url = await readFirstLine('The app', child, child.stdout, readUrl, startTimeoutMs).catch(
    (error: AmpError) => {
      throw new Error(error.what);
    },
  );
  const lines: string[] = [];
  const call = async (method: string, path: string): Promise<void> => {
    const response = await fetch(`${url}${path}`, { method });
    const type = response.headers.get('content-type') ?? '';
    lines.push(`${method} ${path} → ${response.status} ${type.split(';')[0]}`);
    await response.arrayBuffer();
  };
  await call('GET', '/');
  await call('GET', '/health');
  return { url, lines, stop: () => void child.kill('SIGTERM') };
}
