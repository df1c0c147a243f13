/** Chooses the nodes that a command uses, from its flags, the environment and the current folder. */
import { existsSync, realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describeFullDisk } from '../../node/local/disk-space.ts';
import { homeFolder } from '../../node/local/home-folder.ts';
import {
  accessOf,
  type CommandSpeaker,
  listLocalNodes,
  type NodeAccess,
  readTokenFile,
} from '../../node/local/local-nodes.ts';
import { removalMarkOf, removalNotice } from '../../node/local/removal-mark.ts';
import { listStarting } from '../../node/local/starting-nodes.ts';
import { AmpError } from '../../protocol/errors.ts';
import { isAlive } from '../../protocol/machines/is-alive.ts';
import {
  describeNode,
  type LocalNode,
  nodesOfProject,
  originOf,
} from '../../protocol/machines/local-node.ts';
import { hasService, type ServiceStatus } from '../../server/service/service-client.ts';
import { note, noteOnce } from '../terminal/screen.ts';

export interface NodeChoice {
  /** `ws://…`, `http://…`, or the name of a node on this machine; several, separated by commas. */
  readonly node?: string | undefined;
  readonly token?: string | undefined;
  /** A file that holds the token. It is used if `token` is not set. */
  readonly tokenFile?: string | undefined;
  /** The output is for a program, so the notice about the chosen node is omitted. */
  readonly json?: boolean | undefined;
}

/**
 * The nodes that a command may use, best first: those named by flag or `AMPMESH_NODE`, else those of this project.
 * @throws AmpError AMP-1503 when there is none.
 */
export function findNodes(
  choice: NodeChoice,
  speaker: CommandSpeaker,
  environment: NodeJS.ProcessEnv = process.env,
): readonly NodeAccess[] {
  const named = choice.node ?? environment.AMPMESH_NODE;
  if (named?.includes('://') !== true) waitForStartingNode(named);
  const running = listLocalNodes();
  const token =
    choice.token ??
    readTokenFile(choice.tokenFile) ??
    environment.AMPMESH_TOKEN ??
    readTokenFile(environment.AMPMESH_TOKEN_FILE);
  if (named === undefined) {
    if (running.length === 0) throw describeMissingNode();
    const own = nodesOfProject(running, process.cwd(), { existsSync, dirname, join }, '--node');
    if (choice.json !== true) noteOnce(`Node ${describeNode(own[0]!)}`);
    if (existsSync(removalMarkOf(dirname(own[0]!.tokenFile)))) noteOnce(removalNotice);
    const mayMove = speaker === 'agent' && token === undefined;
    // Omit the nodes' join links, which are secret.
    const foundAmong = running
      .filter(({ mesh }) => mesh === own[0]!.mesh)
      .map(({ link: _, ...mark }) => mark);
    return own.map((node) => ({ ...accessOf(node, speaker, token), ...(mayMove ? { foundAmong } : {}) }));
  }
  const all = named.split(',').map((entry) => entry.trim());
  const up = all.filter((entry) => entry.includes('://') || running.some(({ name }) => name === entry));
  if (up.length > 0 && up.length < all.length) {
    noteOnce(
      `Not running on this machine: ${all.filter((entry) => !up.includes(entry)).join(', ')}. Continuing with ${up.join(', ')}.`,
    );
  }
  return (up.length > 0 ? up : all).map((entry) => toAccess(entry, running, speaker, token));
}

/**
 * For commands that report on the service: its node, `undefined` while that is down, or `other` if the user means another
 * node.
 */
export function findServiceNode(
  choice: NodeChoice,
  service: ServiceStatus | undefined,
): NodeAccess | 'other' | undefined {
  // The service's node ends with the service, but after a power cut another program may have its process id.
  const running = listLocalNodes().filter(
    ({ folder }) => service !== undefined || folder !== realpathSync(homeFolder()),
  );
  const own = running.find(({ pid }) => pid === service?.node.pid);
  const isNamed = (choice.node ?? process.env.AMPMESH_NODE) !== undefined;
  const isInProject = running.some((node) => node !== own && node.folder === process.cwd());
  const isOnlyOtherRunning = service === undefined && running.length > 0;
  const mayMeanOtherNode = isNamed || isInProject || isOnlyOtherRunning;
  if (!mayMeanOtherNode) {
    return own && findNodes({ ...choice, node: own.httpUrl }, 'operator')[0];
  }
  const chosen = findNodes(choice, 'operator')[0]!;
  return chosen.httpUrl === own?.httpUrl ? chosen : 'other';
}

/**
 * Waits while a node is starting, because it may be the intended node. Does not wait if a matching node already
 * runs.
 */
export function waitForStartingNode(named?: string): void {
  const names = named?.split(',').map((entry) => entry.trim());
  const isMeant = (node: LocalNode) => names?.includes(node.name) ?? node.folder === process.cwd();

  // A node started by the previous shell command may not have registered yet. The grace period counts from
  // this command's start.
  const graceMs = existsSync('ampmesh.yaml') ? 4_000 : 1_500;
  const isByName = names?.every((name) => originOf(name) === undefined) === true;
  const hasCandidate = () => (isByName ? listLocalNodes().some(isMeant) : listLocalNodes().length > 0);
  while (process.uptime() * 1_000 < graceMs) {
    if (hasCandidate() || isNodeStarting()) break;
    blockBriefly();
  }

  const mustWait = () => isNodeStarting() && !listLocalNodes().some(isMeant) && hasDiskSpace();
  if (mustWait()) note('A node is starting; waiting for it.');
  while (mustWait()) blockBriefly();
}

function isNodeStarting(): boolean {
  return listStarting().some(isAlive);
}

function hasDiskSpace(): boolean {
  return describeFullDisk(homeFolder(), homeFolder('node')) === undefined;
}

/** Sleeps for 100 ms without returning to the event loop. */
function blockBriefly(): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 100);
}

export function describeMissingNode(): AmpError {
  const todo = hasService()
    ? 'Start its service with "ampmesh up". "ampmesh status" shows what is wrong.'
    : undefined;
  return new AmpError('AMP-1503', 'No node is running on this machine.', {}, undefined, todo);
}

function toAccess(
  named: string,
  running: readonly LocalNode[],
  speaker: CommandSpeaker,
  token: string | undefined,
): NodeAccess {
  const origin = originOf(named);
  const [local, ...others] = running.filter(
    (node) => node.name === named || (origin !== undefined && originOf(node.httpUrl) === origin),
  );
  if (others.length > 0) {
    noteOnce(
      `${others.length + 1} nodes here are called "${named}": this is ${local!.httpUrl}. Choose another by its address: ${others.map((node) => node.httpUrl).join(', ')}.`,
    );
  }
  if (local !== undefined) return accessOf(local, speaker, token);
  const match = /^(?:ws|http)(s?):\/\/([^/]+)/.exec(named);
  if (match === null) {
    throw new AmpError('AMP-1503', `"${named}" is neither a running node's name nor an address.`, {
      node: named,
    });
  }
  const [, secure, host] = match;
  return {
    agentUrl: `ws${secure}://${host}/amp/mesh`,
    httpUrl: `http${secure}://${host}`,
    name: host!,
    token: token ?? '',
  };
}
