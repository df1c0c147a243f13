/**
 * The registry of nodes on this machine. Each running node writes a small owner-only file, through which commands such
 * as `ampmesh ask` find it.
 */

import { existsSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { AmpError } from '../../protocol/errors.ts';
import { isAlive } from '../../protocol/machines/is-alive.ts';
import {
  isElsewhere,
  isOneMesh,
  type LocalNode,
  type MeshMark,
  readMachine,
} from '../../protocol/machines/local-node.ts';
import { homeFolder } from './home-folder.ts';
import { writeJsonOrUseSpare } from './spare-file.ts';
import { markStarted } from './starting-nodes.ts';

function folder(): string {
  return homeFolder('running');
}

/** Registers a running node. Returns a function that unregisters it. */
export function publishLocalNode(node: LocalNode): () => void {
  const file = join(folder(), `${node.pid}-${node.name.replaceAll(/[^a-z0-9-]/gi, '_')}.json`);
  writeJsonOrUseSpare(file, { ...node, machine: readMachine() });
  markStarted();
  return () => rmSync(file, { force: true });
}

/** Call it while holding a node's data folder. After a reboot, the process id of its last run may be another program's. */
export function forgetEarlierRuns(tokenFile: string): void {
  for (const file of listFiles().map((name) => join(folder(), name))) {
    if (readNode(file)?.tokenFile === tokenFile) rmSync(file, { force: true });
  }
}

/** Whether another machine has registered a node in this home folder. */
export function hasNodeElsewhere(): boolean {
  return listFiles()
    .flatMap((name) => readNode(join(folder(), name)) ?? [])
    .some((node) => isElsewhere(node, readMachine()));
}

/** This machine's nodes whose process lives, the oldest first; files of dead ones are cleared away. */
export function listLocalNodes(): readonly LocalNode[] {
  const nodes: LocalNode[] = [];
  for (const name of listFiles()) {
    const file = join(folder(), name);
    const node = readNode(file);
    if (node !== undefined && isElsewhere(node, readMachine())) continue;
    if (node !== undefined && isAlive(node.pid)) nodes.push(node);
    else rmSync(file, { force: true });
  }
  return nodes.sort((a, b) => a.startedAtMs - b.startedAtMs || (a.name < b.name ? -1 : 1));
}

function listFiles(): readonly string[] {
  try {
    return readdirSync(folder()).filter((name) => name.endsWith('.json'));
  } catch {
    // No node ever ran here.
    return [];
  }
}

function readNode(file: string): LocalNode | undefined {
  try {
    return JSON.parse(readFileSync(file, 'utf8')) as LocalNode;
  } catch {
    // Half written by a process that died.
    return undefined;
  }
}

/** A node's addresses and access token. */
export interface NodeAccess {
  readonly agentUrl: string;
  readonly httpUrl: string;
  readonly token: string;
  readonly name: string;
  /** Where the operator's key is, when the node runs on this machine. */
  readonly keyFile?: string;
  /**
   * The local nodes with this mesh name at the time when this node was found. These nodes decide whether another
   * node may substitute for it.
   */
  readonly foundAmong?: readonly MeshMark[] | undefined;
}

/** Looks up a local node's current address. If it is not running, another node of its mesh may substitute. */
export function relocateNode(node: NodeAccess): NodeAccess {
  const running = listLocalNodes();
  const same = running.find(({ tokenFile }) => tokenFile === node.keyFile);
  if (same !== undefined) return { ...node, agentUrl: same.agentUrl, httpUrl: same.httpUrl };
  const { foundAmong = [] } = node;
  const others = running.filter(({ mesh }) => mesh === foundAmong[0]?.mesh);
  const other = others.find((localNode) => existsSync(localNode.agentTokenFile ?? localNode.tokenFile));
  if (other === undefined || !isOneMesh([...foundAmong, ...others])) return node;
  return { ...accessOf(other, 'agent', undefined), foundAmong };
}

/**
 * An address that is looked up again at each connection attempt, for long-running agents. It sticks to a node while
 * that node runs.
 */
export function followAddress(first: NodeAccess) {
  let node = first;
  return {
    get url() {
      node = relocateNode(node);
      return node.agentUrl;
    },
    get token() {
      return node.token;
    },
  };
}

/** The role of a command, which selects the least privileged token that suffices. */
export type CommandSpeaker = 'operator' | 'agent';

export function accessOf(node: LocalNode, speaker: CommandSpeaker, token: string | undefined): NodeAccess {
  const file = speaker === 'agent' ? (node.agentTokenFile ?? node.tokenFile) : node.tokenFile;
  return {
    agentUrl: node.agentUrl,
    httpUrl: node.httpUrl,
    name: node.name,
    token: token ?? readTokenFile(file) ?? '',
    keyFile: node.tokenFile,
  };
}

export function readTokenFile(file: string | undefined): string | undefined {
  if (file === undefined) return undefined;
  try {
    return readFileSync(file, 'utf8').trim();
  } catch (cause) {
    const where = 'the file `agent-token` is in the data folder of the node';
    throw new AmpError('AMP-1502', `The token file ${file} cannot be read; ${where}.`, { file }, cause);
  }
}
