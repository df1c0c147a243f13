/** Three node processes of one release, and one `ampmesh share` process for each folder. There is no LLM. */
import { spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { commandFlags, type NodeProcess, spawnNode } from '../../../node/local/spawn-node.ts';
import { AmpError } from '../../../protocol/errors.ts';
import type { Release } from '../lookup-mesh.ts';

const readyMsMax = 600_000;

export async function shareFolders(
  { command, client }: Release,
  home: string,
  folders: readonly string[],
  endings: (() => unknown)[],
) {
  const nodes: NodeProcess[] = [];
  for (const name of ['first', 'second', 'third']) {
    const bootstrap = nodes.flatMap((node) => node.addresses);
    const node = await spawnNode({
      command,
      name,
      data: join(home, name),
      mesh: 'bench-precision',
      bootstrap,
    });
    nodes.push(node);
    endings.push(node.kill);
  }

  const owners = folders.map((folder, at) => {
    const { agentUrl, agentToken } = nodes[at % nodes.length]!;
    const own = { AMPMESH_NODE: agentUrl, AMPMESH_TOKEN: agentToken, AMPMESH_HOME: join(home, 'owners') };
    const kinds = existsSync(join(folder, '.git')) ? 'history' : 'logs,databases';
    const words = [command, 'share', folder, '--include', kinds];
    const child = spawn(process.execPath, [...commandFlags(), ...words], {
      env: { AMPMESH_EMBEDDER: 'builtin', ...process.env, ...own },
      stdio: 'ignore',
    });
    endings.push(() => child.kill('SIGKILL'));
    return child;
  });

  const address = { url: nodes[0]!.agentUrl, token: nodes[0]!.agentToken };
  const agent = await client.connectAgent({
    nodes: [address],
    name: 'bench',
    key: await client.createAgentKey(),
  });
  endings.push(agent.close);

  async function isIndexed(): Promise<boolean> {
    const {
      asked,
      unanswered,
      pendingBy = [],
    } = await client.searchDocuments(agent, 'ready', { all: true, followLinks: false, skipsRecords: true });
    return asked === folders.length && unanswered.length + pendingBy.length === 0;
  }
  // Owners send no event when they have finished indexing.
  for (const endMs = Date.now() + readyMsMax; !(await isIndexed()); await sleep(2_000)) {
    const failed = folders.find((_, at) => owners[at]!.exitCode !== null);
    if (failed !== undefined || Date.now() > endMs)
      throw new AmpError('AMP-1505', `${command} could not share ${failed ?? 'all folders in time'}.`);
  }

  /** The text of the answer, or of the error which says that there is none. */
  async function ask(query: string): Promise<string> {
    try {
      // Only folders could offer, so a longer wait would change nothing.
      const result = await client.ask(agent, { query, firstOfferMs: 300, offerWindowMs: 100 });
      return client.composeAnswer(result).text;
    } catch (error) {
      if (error instanceof client.AmpError && error.code === 'AMP-1406') return error.message;
      throw error;
    }
  }

  return { ask, address, pids: [process.pid, ...[...nodes, ...owners].map(({ pid }) => pid!)] };
}
