/** The record of a node that runs on this machine, and the rule by which commands and programs choose one. */
import { AmpError } from '../errors.ts';

export interface LocalNode {
  readonly name: string;
  readonly pid: number;
  readonly mesh: string;
  readonly agentUrl: string;
  readonly httpUrl: string;
  /** The operator's key. */
  readonly tokenFile: string;
  /** The file with the token for agents. The record that an older release has left has none. */
  readonly agentTokenFile?: string;
  readonly startedAtMs: number;
  /** The node's project folder: that of its settings file, or else its working directory. */
  readonly folder?: string;
  readonly config?: string | undefined;
  /** The module that its setting `rules` names. */
  readonly rules?: string | undefined;
  /** Whether the node was started without another node to connect to. */
  readonly isFirst?: boolean;
  /** The link with which other nodes join. */
  readonly link?: string;
  /** The machine's name, and on Linux the kernel and namespace in which `pid` is valid. */
  readonly machine?: Machine;
}

export interface Machine {
  readonly name: string;
  readonly kernel?: string | undefined;
}

/** In a shared home folder, a record may be another machine's. A machine that was renamed still has its kernel. */
export function isElsewhere({ machine }: LocalNode, own: Machine): boolean {
  return machine?.kernel !== undefined && machine.name !== own.name && machine.kernel !== own.kernel;
}

export type MeshMark = Pick<LocalNode, 'mesh' | 'folder' | 'isFirst'>;

/** Whether the nodes form one mesh. Two projects may use the same mesh name, but each then has its own first node. */
export function isOneMesh(nodes: readonly MeshMark[]): boolean {
  return (
    new Set(nodes.map(({ mesh }) => mesh)).size === 1 &&
    new Set(nodes.filter((node) => node.isFirst).map((node) => node.folder)).size <= 1
  );
}

/** The functions of `node:fs` and `node:path` that the choice needs. */
interface Folders {
  existsSync(path: string): boolean;
  dirname(path: string): string;
  join(...parts: string[]): string;
}

/**
 * Returns the nodes of the nearest project folder at or above `here`. Outside any project, it returns this machine's
 * only mesh. `setting` is how the user can name a node instead.
 * @throws AmpError AMP-1503 if the choice is ambiguous, or if the project's node is not running.
 */
export function nodesOfProject(
  running: readonly LocalNode[],
  here: string,
  folders: Folders,
  setting: string,
): readonly LocalNode[] {
  const fail = (what: string): never => {
    throw new AmpError(
      'AMP-1503',
      `${what} Choose one with ${setting}: ${running.map(describeNode).join('; ')}.`,
    );
  };
  const near = running.filter((node) => node.folder === here);
  if (near.length > 0) {
    const named = [...new Set([...near, ...running])].filter(({ mesh }) => mesh === near[0]!.mesh);
    return isOneMesh(named) ? named : named.filter((node) => near.includes(node));
  }
  const settingsFile = folders.join(here, 'ampmesh.yaml');
  const parent = folders.dirname(here);
  // Nodes of the first release do not record their project folder.
  if (folders.existsSync(settingsFile) && running.every((node) => node.folder !== undefined)) {
    return fail(`The node of ${settingsFile} is not running. Only nodes of other projects are running.`);
  }
  if (parent !== here) return nodesOfProject(running, parent, folders, setting);
  return isOneMesh(running)
    ? running
    : fail('Nodes of several projects are running, and none was started in this folder.');
}

export function describeNode({ name, mesh, httpUrl }: LocalNode): string {
  return `"${name}" of mesh "${mesh}" at ${httpUrl}`;
}

/** Returns the origin of a node's address. The path, and `ws` instead of `http`, do not distinguish nodes. */
export function originOf(address: string): string | undefined {
  const url = URL.parse(address.replace(/^ws/, 'http'));
  if (url === null || !url.protocol.startsWith('http')) return undefined;
  return url.origin.replace('//localhost', '//127.0.0.1');
}

/** Identifies this machine. The function works only in Node.js. */
export function readMachine(): Machine {
  const fs = process.getBuiltinModule('node:fs');
  const name = process.getBuiltinModule('node:os').hostname().split('.')[0]!;
  try {
    const boot = fs.readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim();
    return { name, kernel: `${boot} ${fs.readlinkSync('/proc/self/ns/pid')}` };
  } catch {
    // The system is not Linux.
    return { name };
  }
}
