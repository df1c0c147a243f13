/** A node for an assistant that finds none. It stays when the assistant ends, and keeps its messages meanwhile. */
import { spawn } from 'node:child_process';
import { closeSync, mkdirSync, openSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { AmpError } from '../../../protocol/errors.ts';
import { folderOfAgents } from '../../agent-file/agent-home.ts';
import { commandFlags } from '../../bench/spawn-node.ts';
import { listLocalNodes } from '../../local-nodes.ts';

const readyMsMax = 60_000;

/** Start it and say so in a sentence. @throws AmpError AMP-1503 with the node's last words */
export async function startLastingNode(more: readonly string[] = []): Promise<string> {
  const home = dirname(folderOfAgents());
  const { AMPMESH_CONFIG: config, AMPMESH_DATA: data } = process.env;
  const place = (config ?? data) === undefined ? ['--data', join(home, 'node')] : [];
  const program = fileURLToPath(new URL('../../ampmesh.js', import.meta.url));
  const logFile = join(home, 'node.log');
  mkdirSync(home, { recursive: true, mode: 0o700 });
  const log = openSync(logFile, 'a', 0o600);
  const child = spawn(process.execPath, [...commandFlags(), program, 'node', ...place, ...more], {
    detached: true,
    stdio: ['ignore', log, log],
  });
  closeSync(log);
  child.unref();
  for (const endsAt = Date.now() + readyMsMax; Date.now() < endsAt; await pause(100)) {
    const [node] = listLocalNodes();
    if (node !== undefined)
      return `No node ran here, so one was started in mesh "${node.mesh}" at ${node.httpUrl}. It stays; "kill ${node.pid}" ends it.`;
    if (child.exitCode === null) continue;
    const said = readFileSync(logFile, 'utf8').trim().split('\n').at(-1) ?? '';
    if (said.includes('--port') && more.length === 0) return startLastingNode(['--port', '0']);
    // Unless another assistant is just starting the same node.
    if (said.startsWith('ampmesh:') && !said.includes('AMP-1302'))
      throw new AmpError('AMP-1503', `No node could be started (${said}).`);
  }
  throw new AmpError('AMP-1503', `The node did not start; ${logFile} says why.`);
}
