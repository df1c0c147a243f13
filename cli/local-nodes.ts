/**
 * The nodes that run on this machine: each writes a small file while it runs, so that `ampmesh ask` in another
 * terminal finds it without being told. Only the user who started the node can read it.
 */
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { AmpError } from '../protocol/errors.ts';
import { listStarting, markStarted } from './running/starting-nodes.ts';
import { note } from './screen.ts';

export interface LocalNode {
  readonly name: string;
  readonly pid: number;
  readonly mesh: string;
  readonly agentUrl: string;
  readonly httpUrl: string;
  /** The operator's key. */
  readonly tokenFile: string;
  /** For agents; nodes of an older release have none. */
  readonly agentTokenFile?: string;
  readonly startedAtMs: number;
  /** Its project: the folder of its file of settings, or else where it was started. */
  readonly folder?: string;
  readonly config?: string | undefined;
  /** Whether it was started without another node to connect to. */
  readonly isFirst?: boolean;
  /** What other nodes join with. */
  readonly link?: string;
}

function folder(): string {
  return join(process.env.AMPMESH_HOME ?? join(homedir(), '.ampmesh'), 'running');
}

/** Make the node known until the answer is called. */
export function publishLocalNode(node: LocalNode): () => void {
  mkdirSync(folder(), { recursive: true, mode: 0o700 });
  const file = join(folder(), `${node.pid}-${node.name.replaceAll(/[^a-z0-9-]/gi, '_')}.json`);
  // Whole or not at all: a command that finds half a file clears it away.
  const draft = `${folder()}-${node.pid}`;
  writeFileSync(draft, JSON.stringify(node), { mode: 0o600 });
  renameSync(draft, file);
  markStarted();
  return () => rmSync(file, { force: true });
}

/** Nodes whose process lives, the oldest first; files of dead ones are cleared away. */
export function listLocalNodes(): readonly LocalNode[] {
  const nodes: LocalNode[] = [];
  for (const name of listFiles()) {
    const file = join(folder(), name);
    const node = readNode(file);
    if (node !== undefined && isAlive(node.pid)) nodes.push(node);
    else rmSync(file, { force: true });
  }
  return nodes.sort((a, b) => a.startedAtMs - b.startedAtMs || (a.name < b.name ? -1 : 1));
}

function listFiles(): readonly string[] {
  try {
    return readdirSync(folder());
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

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM';
  }
}

/** A node to talk to, and the secret that opens it. */
export interface NodeAccess {
  readonly agentUrl: string;
  readonly httpUrl: string;
  readonly token: string;
  readonly name: string;
  /** Where the operator's key is, when the node runs on this machine. */
  readonly keyFile?: string;
  /** The nodes of this mesh's name when it was found. Only with these may another node stand in for it. */
  readonly foundAmong?: readonly MeshMark[] | undefined;
}

type MeshMark = Pick<LocalNode, 'mesh' | 'folder' | 'isFirst'>;

/** Meshes of two projects may have one name; each then has a first node of its own. */
function isOneMesh(nodes: readonly MeshMark[]): boolean {
  return (
    new Set(nodes.map(({ mesh }) => mesh)).size === 1 &&
    new Set(nodes.filter((one) => one.isFirst).map((one) => one.folder)).size <= 1
  );
}

/** A node of this machine is found again on another port. While it is gone, another of its mesh may stand in. */
export function relocateNode(node: NodeAccess): NodeAccess {
  const running = listLocalNodes();
  const same = running.find(({ tokenFile }) => tokenFile === node.keyFile);
  if (same !== undefined) return { ...node, agentUrl: same.agentUrl, httpUrl: same.httpUrl };
  const { foundAmong = [] } = node;
  const others = running.filter(({ mesh }) => mesh === foundAmong[0]?.mesh);
  const other = others.find((one) => existsSync(one.agentTokenFile ?? one.tokenFile));
  if (other === undefined || !isOneMesh([...foundAmong, ...others])) return node;
  return { ...accessOf(other, 'agent', undefined), foundAmong };
}

/** For an agent that runs for long: looked up at each attempt to connect. It stays with a node while that runs. */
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

/** Who a command speaks as: it takes the token that gives no more than it needs. */
export type CommandSpeaker = 'operator' | 'agent';

export interface NodeChoice {
  /** `ws://…`, `http://…`, or the name of a node on this machine; several, separated by commas. */
  readonly node?: string | undefined;
  readonly token?: string | undefined;
  /** Where the token is, unless it is given itself. */
  readonly tokenFile?: string | undefined;
  /** A program reads the output, and is not told which node was taken. */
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
    if (running.length === 0) throw new AmpError('AMP-1503', 'No node runs on this machine.');
    const own = nodesOfProject(running, process.cwd());
    if (choice.json !== true) note(`Node ${describe(own[0]!)}`);
    const mayMove = speaker === 'agent' && token === undefined;
    // Without their links, which are secrets.
    const foundAmong = running
      .filter(({ mesh }) => mesh === own[0]!.mesh)
      .map(({ link: _, ...mark }) => mark);
    return own.map((node) => ({ ...accessOf(node, speaker, token), ...(mayMove ? { foundAmong } : {}) }));
  }
  const all = named.split(',').map((one) => one.trim());
  const up = all.filter((one) => one.includes('://') || running.some(({ name }) => name === one));
  if (up.length > 0 && up.length < all.length)
    note(
      `Not running here: ${all.filter((one) => !up.includes(one)).join(', ')}. Going on with ${up.join(', ')}.`,
    );
  return (up.length > 0 ? up : all).map((one) => toAccess(one, running, speaker, token));
}

/**
 * The mesh of the nearest folder, from `here` upward, in which a node was started. Outside all of them, the only mesh
 * of this machine. @throws AmpError AMP-1503 rather than guess, or pass over a project whose node does not run.
 */
export function nodesOfProject(running: readonly LocalNode[], here: string): readonly LocalNode[] {
  const fail = (what: string): never => {
    throw new AmpError('AMP-1503', `${what} Choose one with --node: ${running.map(describe).join('; ')}.`);
  };
  const near = running.filter((node) => node.folder === here);
  if (near.length > 0) {
    const named = [...new Set([...near, ...running])].filter(({ mesh }) => mesh === near[0]!.mesh);
    return isOneMesh(named) ? named : named.filter((node) => near.includes(node));
  }
  // A node of the first release does not say where it belongs.
  if (existsSync(join(here, 'ampmesh.yaml')) && running.every((node) => node.folder !== undefined))
    return fail(`The node of ${join(here, 'ampmesh.yaml')} does not run, only those of other projects.`);
  if (dirname(here) !== here) return nodesOfProject(running, dirname(here));
  return isOneMesh(running)
    ? running
    : fail('Nodes of several projects run, and none was started in this folder.');
}

/** While any node starts, it may be the one that is meant: unless one of that name, or of this folder, runs already. */
function waitForStartingNode(named: string | undefined): void {
  const names = named?.split(',').map((one) => one.trim());
  const isMeant = (node: LocalNode) => names?.includes(node.name) ?? node.folder === process.cwd();
  const isStarting = () => listStarting().some(isAlive);
  const mustWait = () => isStarting() && !listLocalNodes().some(isMeant);
  const pause = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 100);
  // A node that the line before this command started may not have said so yet. Counted from this command's start.
  const graceMs = existsSync('ampmesh.yaml') ? 4_000 : 1_500;
  const isByName = names?.every((name) => originOf(name) === undefined) === true;
  const isMissing = () => (isByName ? !listLocalNodes().some(isMeant) : listLocalNodes().length === 0);
  while (process.uptime() * 1_000 < graceMs && isMissing() && !isStarting()) pause();
  if (mustWait()) note('A node is starting; waiting for it.');
  while (mustWait()) pause();
}

function describe({ name, mesh, httpUrl }: LocalNode): string {
  return `"${name}" of mesh "${mesh}" at ${httpUrl}`;
}

function accessOf(node: LocalNode, speaker: CommandSpeaker, token: string | undefined): NodeAccess {
  const file = speaker === 'agent' ? (node.agentTokenFile ?? node.tokenFile) : node.tokenFile;
  return {
    agentUrl: node.agentUrl,
    httpUrl: node.httpUrl,
    name: node.name,
    token: token ?? readTokenFile(file) ?? '',
    keyFile: node.tokenFile,
  };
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
  if (others.length > 0)
    note(
      `${others.length + 1} nodes here are called "${named}": this is ${local!.httpUrl}. Choose another by its address: ${others.map((node) => node.httpUrl).join(', ')}.`,
    );
  if (local !== undefined) return accessOf(local, speaker, token);
  const match = /^(?:ws|http)(s?):\/\/([^/]+)/.exec(named);
  if (match === null)
    throw new AmpError('AMP-1503', `"${named}" is neither a running node's name nor an address.`, {
      node: named,
    });
  const [, secure, host] = match;
  return {
    agentUrl: `ws${secure}://${host}/amp/mesh`,
    httpUrl: `http${secure}://${host}`,
    name: host!,
    token: token ?? '',
  };
}

/** Protocol, host and port of an address: what path it names, and `ws` or `http`, makes no other node of it. */
function originOf(address: string): string | undefined {
  const url = URL.parse(address.replace(/^ws/, 'http'));
  if (url === null || !url.protocol.startsWith('http')) return undefined;
  return url.origin.replace('//localhost', '//127.0.0.1');
}

function readTokenFile(file: string | undefined): string | undefined {
  if (file === undefined) return undefined;
  try {
    return readFileSync(file, 'utf8').trim();
  } catch (cause) {
    const where = 'the file `agent-token` is in the data folder of the node';
    throw new AmpError('AMP-1502', `The token file ${file} cannot be read; ${where}.`, { file }, cause);
  }
}
