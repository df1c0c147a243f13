/** A node for agents that are started where none runs. It is `ampmesh node` as a process, and ends with them. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdirSync, openSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { AmpError } from '../../protocol/errors.ts';
import { folderOfAgents } from '../agent-file/agent-home.ts';
import { commandFlags } from '../bench/spawn-node.ts';
import { listLocalNodes } from '../local-nodes.ts';
import { note } from '../screen.ts';

/** Judgement: a busy machine. */
const startMs = 60_000;

/**
 * Resolves once a node runs; the answer stops it. After a `kill -9` of the agents it runs on, and their next start finds it.
 * @throws AmpError AMP-1503 when it does not start
 */
export async function startOwnNode(signal: AbortSignal): Promise<() => Promise<void>> {
  const data = join(dirname(folderOfAgents()), 'agents-node');
  mkdirSync(data, { recursive: true, mode: 0o700 });
  const logFile = join(data, 'log');
  const log = openSync(logFile, 'w', 0o600);
  const command = fileURLToPath(new URL('../ampmesh.js', import.meta.url));
  const args = [...commandFlags(), command, 'node', '--name', 'agents', '--data', data, '--port', '0'];
  const child = spawn(process.execPath, args, { stdio: ['ignore', log, log] });
  closeSync(log);
  const exited = once(child, 'exit');
  const stop = async (): Promise<void> => {
    child.kill('SIGTERM');
    await exited;
  };
  let untilMs = Date.now() + startMs;
  while (Date.now() < untilMs && !signal.aborted) {
    const [node] = listLocalNodes();
    if (node?.pid === child.pid)
      note(
        `No node ran here, so one runs at ${node?.httpUrl} until these agents stop. Ask them: ampmesh ask "…"`,
      );
    if (node !== undefined) return stop;
    // Agents in another terminal may have been quicker: then the folder is taken, and their node is up in a moment.
    if (child.exitCode !== null) untilMs = Math.min(untilMs, Date.now() + 5_000);
    await sleep(50);
  }
  await stop();
  throw new AmpError('AMP-1503', `No node runs on this machine, and none could be started: see ${logFile}.`);
}
