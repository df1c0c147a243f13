/** Commands against real nodes, and a search of their files. */
import { execFile, spawnSync } from 'node:child_process';
import { bin } from '../../harness/command.ts';

/** In another process, because reading a database file here would release this process's lock on it. */
export function findFilesWith(text: string, folder: string): string[] {
  const { status, stdout, stderr } = spawnSync('grep', ['-rlaF', text, folder], { encoding: 'utf8' });
  if (status !== 0 && status !== 1) throw new Error(stderr);
  return stdout.split('\n').filter(Boolean);
}

export function runCommand(home: string, node: { httpUrl: string; token: string }, ...args: string[]) {
  const env = { ...process.env, AMPMESH_HOME: home, AMPMESH_NODE: node.httpUrl, AMPMESH_TOKEN: node.token };
  return new Promise<{ code: number; out: string; err: string }>((resolve) => {
    execFile(process.execPath, [bin, ...args], { env, maxBuffer: 2 ** 28 }, (error, out, err) =>
      resolve({ code: Number(error?.code ?? 0), out, err }),
    );
  });
}
