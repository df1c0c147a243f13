/** `ampmesh node` as a process, for agents and assistants that are started where no node runs. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, mkdirSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { folderOfAgents } from '../../apps/host/agent-home.ts';
import { homeFolder } from '../../node/local/home-folder.ts';
import { listLocalNodes } from '../../node/local/local-nodes.ts';
import { findLastNode, readMachineMesh } from '../../node/local/machine-mesh.ts';
import { commandArguments } from '../../node/local/own-command.ts';
import { AmpError } from '../../protocol/errors.ts';
import type { LocalNode } from '../../protocol/machines/local-node.ts';
import { hasService } from '../../server/service/service-client.ts';
import { describeMissingNode, waitForStartingNode } from '../connect/find-nodes.ts';
import { note, print } from '../terminal/screen.ts';

interface LocalNodeInit {
  readonly logFile: string;
  /** If true, the node keeps running after this program exits. */
  readonly isLasting: boolean;
  readonly signal?: AbortSignal;
}

/** The startup timeout, which allows for a busy machine. */
const startMs = 60_000;

/**
 * Starts a node for agents and returns a function that stops it. If the agents are killed with `kill -9`, the node
 * keeps running and is reused at their next start.
 * @param standaloneFlags apply only if this machine belongs to no mesh
 */
export async function startOwnNode(
  signal: AbortSignal,
  standaloneFlags: readonly string[] = [],
): Promise<() => Promise<void>> {
  const data = join(dirname(folderOfAgents()), 'agents-node');
  const flags = findMeshFlags() ?? ['--name', 'agents', '--data', data, '--port', '0', ...standaloneFlags];
  if (listLocalNodes().length > 0) return async () => undefined;
  note('Starting a node…');
  const { node, isOwn, stop } = await startLocalNode(flags, {
    logFile: join(data, 'log'),
    isLasting: false,
    signal,
  });
  if (isOwn) {
    note(
      `No node was running, so a temporary one was started at ${node.httpUrl}, in mesh "${node.mesh}". The node stops when these agents stop. To ask them: ampmesh ask "…"`,
    );
  }
  return stop;
}

/** Starts a persistent node that stores an assistant's messages while it is offline. Returns a notice for the user. */
export async function startLastingNode(): Promise<string> {
  const home = dirname(folderOfAgents());
  const { AMPMESH_CONFIG: config, AMPMESH_DATA: data } = process.env;
  const defaultFlags = (config ?? data) === undefined ? ['--data', join(home, 'node')] : [];
  const flags = findMeshFlags() ?? defaultFlags;
  if (listLocalNodes().length > 0) return "This machine's node has started.";
  const { node, isOwn } = await startLocalNode(flags, { logFile: join(home, 'node.log'), isLasting: true });
  if (isOwn) writeFileSync(lastingFile(), markOf(node));
  return `No node was running, so one was started in mesh "${node.mesh}" at ${node.httpUrl}. It keeps running; stop it with "kill ${node.pid}"${isOwn ? ' or "ampmesh down"' : ''}.`;
}

const lastingFile = () => homeFolder('lasting-node');
const markOf = ({ pid, startedAtMs }: LocalNode) => `${pid} ${startedAtMs}`;

/** Stops the node that {@link startLastingNode} started, if it still runs. @throws AmpError AMP-1505 */
export async function stopLastingNode(): Promise<void> {
  if (!existsSync(lastingFile())) return;
  const mark = readFileSync(lastingFile(), 'utf8');
  const find = () => listLocalNodes().find((localNode) => markOf(localNode) === mark);
  const node = find();
  if (node === undefined) return;
  process.kill(node.pid, 'SIGTERM');
  for (const untilMs = Date.now() + startMs; find() !== undefined; await sleep(50)) {
    if (Date.now() > untilMs) throw new AmpError('AMP-1505', `Process ${node.pid} does not stop.`);
  }
  rmSync(lastingFile(), { force: true });
  print(`The node at ${node.httpUrl}, which an earlier command started, has stopped.`);
}

/**
 * The flags that start the node of this machine's mesh, or `undefined` if it belongs to none.
 * @throws AmpError AMP-1503 if only the user can start that node
 */
function findMeshFlags(): readonly string[] | undefined {
  const { AMPMESH_CONFIG: config, AMPMESH_DATA: data = homeFolder('node') } = process.env;
  const isProject = config === undefined && existsSync('ampmesh.yaml');
  const isSaved = config !== undefined || existsSync(join(data, 'mesh.json'));
  const hasKnownMesh = hasService() || isProject || isSaved || readMachineMesh() !== undefined;
  if (!hasKnownMesh) return undefined;
  waitForStartingNode();
  if (listLocalNodes().length > 0) return [];
  if (hasService()) throw describeMissingNode();
  if (isProject) return ['--config', resolve('ampmesh.yaml')];
  if (isSaved) return config === undefined ? ['--data', data] : [];
  return Object.entries(findLastNode() ?? {}).flatMap(([name, value]) => [`--${name}`, value]);
}

/** Resolves once any local node is running. @throws AmpError AMP-1503 with the node's last output */
async function startLocalNode(flags: readonly string[], init: LocalNodeInit) {
  const { logFile, isLasting, signal } = init;
  mkdirSync(dirname(logFile), { recursive: true, mode: 0o700 });
  const log = openSync(logFile, isLasting ? 'a' : 'w', 0o600);
  const child = spawn(process.execPath, commandArguments('node', ...flags), {
    detached: isLasting,
    windowsHide: true,
    stdio: ['ignore', log, log],
  });
  closeSync(log);
  if (isLasting) child.unref();
  const exited = once(child, 'exit');
  async function stop(): Promise<void> {
    child.kill('SIGTERM');
    await exited;
  }
  // Poll the list of local nodes, because a node that another program started meanwhile also counts.
  for (const untilMs = Date.now() + startMs; Date.now() < untilMs && !signal?.aborted; await sleep(50)) {
    const [node] = listLocalNodes();
    if (node !== undefined) return { node, isOwn: node.pid === child.pid, stop };
    if (child.exitCode === null) continue;
    const said = readFileSync(logFile, 'utf8').trim().split('\n').at(-1) ?? '';
    if (said.includes('--port') && !flags.includes('--port')) {
      return startLocalNode([...flags, '--port', '0'], init);
    }
    // AMP-1302: another program was quicker with the same folder, and its node is up in a moment.
    if (said.startsWith('ampmesh:') && !said.includes('AMP-1302')) {
      throw new AmpError('AMP-1503', `No node could be started (${said}).`);
    }
  }
  if (!isLasting) await stop();
  throw new AmpError('AMP-1503', `No node runs on this machine, and none could be started: see ${logFile}.`);
}
