/** Explains why a node on this machine does not answer, although its process exists. */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { listLocalNodes, type NodeAccess } from '../../node/local/local-nodes.ts';
import { readView } from '../../node/local/node-client.ts';
import { AmpError } from '../../protocol/errors.ts';
import { isAlive } from '../../protocol/machines/is-alive.ts';

/** A CPU limiter suspends a process again and again, so a single check proves nothing. */
const checks = { count: 10, everyMs: 200 };

/**
 * Like `readView`, but fails early if the operating system reports the node as suspended. A busy node gets all of `timeoutMs`.
 * @throws AmpError AMP-1503
 */
export async function readFirstView<T>(node: NodeAccess, path: string, timeoutMs: number): Promise<T> {
  const pid = listLocalNodes().find(({ httpUrl }) => httpUrl === node.httpUrl)?.pid;
  const silent = (state: string, todo: string) => {
    const what = `The node ${node.name} at ${node.httpUrl} does not answer. Its process ${pid} exists, but ${state}.`;
    return new AmpError('AMP-1503', what, { node: node.name, pid }, undefined, todo);
  };
  if (pid !== undefined && (await staysSuspended(pid))) {
    throw silent('is suspended', `Resume it with "kill -CONT ${pid}", or with "fg" in its terminal.`);
  }
  const signal = AbortSignal.timeout(timeoutMs);
  return readView<T>(node, path, { signal }).catch((error: unknown) => {
    if (pid === undefined || !signal.aborted || !isAlive(pid)) throw error;
    throw silent(
      `has not replied within ${timeoutMs / 1_000} s`,
      'It may be overloaded. Run this command again, and restart the node if it still does not answer.',
    );
  });
}

/** Polls, because only its parent is notified when a process resumes. */
async function staysSuspended(pid: number): Promise<boolean> {
  for (let count = 0; count < checks.count; count++) {
    if (!isSuspended(pid)) return false;
    await sleep(checks.everyMs);
  }
  return isSuspended(pid);
}

function isSuspended(pid: number): boolean {
  if (process.platform === 'win32') return false;
  try {
    if (process.platform === 'linux') return /^State:\s+T/m.test(readFileSync(`/proc/${pid}/status`, 'utf8'));
    return /^\s*T/.test(spawnSync('ps', ['-o', 'stat=', '-p', String(pid)], { encoding: 'utf8' }).stdout);
  } catch {
    // The state is unknown, so the request decides.
    return false;
  }
}
