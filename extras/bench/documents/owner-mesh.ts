/** Node processes on loopback, with owners of folders attached to them in turn. */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { serveFolder } from '../../../agents/documents/serve-folder.ts';
import { type Agent, connectAgent, createAgentKey, createMemoryStore } from '../../../client/index.ts';
import { type NodeProcess, spawnNode } from '../../../node/local/spawn-node.ts';

export async function startOwnerMesh(nodeCount: number, progress?: (line: string) => void) {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-bench-documents-'));
  const nodes: NodeProcess[] = [];
  const endings: (() => unknown)[] = [() => rmSync(folder, { recursive: true, force: true })];
  const flags = ['--embedder', process.env.AMPMESH_EMBEDDER ?? 'auto'];
  let agentCount = 0;

  async function attach(name: string): Promise<Agent> {
    const { agentUrl: url, agentToken: token } = nodes[agentCount++ % nodeCount]!;
    const agent = await connectAgent({
      nodes: [{ url, token }],
      name,
      key: await createAgentKey(),
      threshold: 0,
    });
    endings.push(() => agent.close());
    return agent;
  }

  async function share(name: string, documents: string, audience?: readonly string[]) {
    const home = join(folder, 'agents', name);
    mkdirSync(home, { recursive: true });
    const note = (line: string) => progress?.(`${name} ${line}`);
    const seat = { agent: await attach(name), store: createMemoryStore(), folder: home, note, warn: note };
    const served = serveFolder(seat, { folder: documents, share: 'passages', with: audience });
    endings.push(served.stop);
    await served.ready;
    return { ...served, agent: seat.agent };
  }

  async function stop(): Promise<void> {
    for (const end of endings.reverse()) await end();
  }

  try {
    for (let at = 0; at < nodeCount; at++) {
      const bootstrap = nodes.flatMap((node) => node.addresses);
      const node = await spawnNode({
        name: `n${at}`,
        data: join(folder, `n${at}`),
        mesh: 'bench',
        bootstrap,
        flags,
      });
      nodes.push(node);
      endings.push(() => node.stop());
    }
  } catch (error) {
    await stop();
    throw error;
  }
  return { folder, nodes, attach, share, stop };
}
