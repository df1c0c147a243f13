/** Node processes on loopback, with owners of folders attached to them in turn. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { serveFolder } from '../../../apps/sources/folder/serve-folder.ts';
import { type Agent, connectAgent, createAgentKey, createMemoryStore } from '../../../client.ts';
import { sentenceModels } from '../../../node/adapters/embedders/index.ts';
import { findModelFiles } from '../../../node/adapters/embedders/model-files.ts';
import { defaultModelHome } from '../../../node/adapters/embedders/sentence-embedder.ts';
import { type NodeProcess, spawnNode } from '../../../node/local/spawn-node.ts';

const ownCommand = fileURLToPath(new URL('../../../cli/ampmesh.js', import.meta.url));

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

  /** Runs `ampmesh share` as a process. `command` may belong to another release. */
  function spawnOwner(
    documents: string,
    init: { readonly command?: string | undefined; readonly env?: NodeJS.ProcessEnv },
  ) {
    const env = {
      ...process.env,
      AMPMESH_HOME: folder,
      AMPMESH_NODE: nodes[0]!.agentUrl,
      AMPMESH_TOKEN: nodes[0]!.agentToken,
      // A download of the model is no part of indexing.
      AMPMESH_EMBEDDER_MODELS_FOLDER: findModelFiles(sentenceModels.auto, { home: defaultModelHome() }),
      ...init.env,
    };
    const child = spawn(process.execPath, [init.command ?? ownCommand, 'share', documents], {
      env,
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    const exited = once(child, 'exit');
    endings.push(() => child.kill() && exited);
    let log = '';
    child.stderr.on('data', (chunk) => {
      log += chunk;
    });
    async function untilLogged(text: string): Promise<void> {
      for (; !log.includes(text); await sleep(50))
        if (child.exitCode !== null || log.includes('only keyword search'))
          throw new Error(`The owner failed: ${log.slice(-500)}`);
    }
    return { child, untilLogged };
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
  return { folder, nodes, attach, share, spawnOwner, stop };
}
