/** Finds this machine's nodes as the command line does. It loads Node.js modules at run time, so browsers can import it. */

import { AmpError } from '../../protocol/errors.ts';
import { isAlive } from '../../protocol/machines/is-alive.ts';
import {
  isElsewhere,
  type LocalNode,
  nodesOfProject,
  originOf,
  readMachine,
} from '../../protocol/machines/local-node.ts';
import { decodeSavedAscii } from '../../protocol/text/index.ts';

interface FoundNode {
  readonly url: string;
  readonly token: string;
}

/**
 * Returns the nodes that `AMPMESH_NODE` names, or else those of the current project, each with its token for agents.
 * The `url` of a node on this machine is looked up at each use, because a restart can change its port.
 * @throws AmpError AMP-1503 if there is none, and AMP-1502 in a browser or if a token cannot be read.
 */
export function findLocalNodes(): readonly FoundNode[] {
  const fs = globalThis.process?.getBuiltinModule?.('node:fs');
  if (fs === undefined) {
    throw new AmpError('AMP-1502', 'Outside Node.js, `connectAgent` needs `nodes: [{ url, token }]`.');
  }
  const { AMPMESH_NODE: named, AMPMESH_TOKEN, AMPMESH_TOKEN_FILE } = process.env;
  const token = AMPMESH_TOKEN ?? (AMPMESH_TOKEN_FILE ? readToken(AMPMESH_TOKEN_FILE) : undefined);
  const running = listRunning();
  const toAddress = (node: LocalNode): FoundNode => ({
    get url() {
      return (listRunning().find(({ tokenFile }) => tokenFile === node.tokenFile) ?? node).agentUrl;
    },
    token: token ?? readToken(node.agentTokenFile ?? node.tokenFile),
  });
  if (!named) {
    if (running.length === 0) throw new AmpError('AMP-1503', 'No node is running on this machine.');
    const folders = { ...process.getBuiltinModule('node:path'), existsSync: fs.existsSync };
    return nodesOfProject(running, process.cwd(), folders, 'AMPMESH_NODE').map(toAddress);
  }
  const found = named.split(',').flatMap((entry) => {
    const origin = originOf(entry.trim());
    const local = running.find(
      (node) => node.name === entry.trim() || (origin !== undefined && originOf(node.httpUrl) === origin),
    );
    if (local !== undefined) return toAddress(local);
    return origin === undefined
      ? []
      : {
          url: `${entry.trim().replace(/^http/, 'ws').split('/', 3).join('/')}/amp/mesh`,
          token: token ?? '',
        };
  });
  if (found.length > 0) return found;
  throw new AmpError(
    'AMP-1503',
    `AMPMESH_NODE is "${named}", which is neither a running node's name nor an address.`,
  );
}

/** The token file of this machine's node at `url`. It identifies the node, also after a restart on another port. */
export function findTokenFile(url: string): string | undefined {
  if (globalThis.process?.getBuiltinModule?.('node:fs') === undefined) return undefined;
  return listRunning().find((node) => originOf(node.httpUrl) === originOf(url))?.tokenFile;
}

/** `$AMPMESH_HOME`, which defaults to `~/.ampmesh`, or this machine's own folder in it. Call it only in Node.js. */
export function findHomeFolder(): string {
  const os = process.getBuiltinModule('node:os');
  const shared = process.env.AMPMESH_HOME ?? `${os.homedir()}/.ampmesh`;
  const own = `${shared}/hosts/${os.hostname().split('.')[0]}`;
  return process.getBuiltinModule('node:fs').existsSync(own) ? own : shared;
}

/** The nodes whose process lives, the oldest first. */
function listRunning(): readonly LocalNode[] {
  const fs = process.getBuiltinModule('node:fs');
  const folder = `${findHomeFolder()}/running`;
  const machine = readMachine();
  return (fs.existsSync(folder) ? fs.readdirSync(folder) : [])
    .filter((name) => name.endsWith('.json'))
    .flatMap((name) => {
      try {
        const node = JSON.parse(fs.readFileSync(`${folder}/${name}`, 'utf8')) as LocalNode;
        return !isElsewhere(node, machine) && isAlive(node.pid) ? node : [];
      } catch {
        // The node has just stopped, or died while it wrote the file.
        return [];
      }
    })
    .sort((a, b) => a.startedAtMs - b.startedAtMs);
}

function readToken(file: string): string {
  try {
    return decodeSavedAscii(process.getBuiltinModule('node:fs').readFileSync(file)).trim();
  } catch (cause) {
    throw new AmpError('AMP-1502', `The token file ${file} cannot be read.`, { file }, cause);
  }
}
