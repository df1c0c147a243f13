/** A node of its own for a measurement. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { connectAgent, createAgentKey } from '../../client.ts';
import type { LearningRules } from '../../node/runtime/reputation/index.ts';
import { startNode } from '../../node/start-node.ts';

/** A node on loopback that joins no other mesh, with the built-in embedder so that a replay ranks alike. */
export async function startOwnNode(rules?: LearningRules) {
  const data = mkdtempSync(join(tmpdir(), 'ampmesh-eval-'));
  const node = await startNode({
    name: 'eval',
    data,
    mesh: basename(data).toLowerCase(),
    host: ['127.0.0.1'],
    port: 0,
    listen: ['/ip4/127.0.0.1/tcp/0'],
    announce: [],
    bootstrap: [],
    mdns: false,
    relay: false,
    swarmKey: '',
    hosts: [],
    origins: [],
    blobBytesMax: 2 ** 28,
    messagesPerSecondMax: 20_000,
    wakeThreshold: 0.2,
    ...(rules && { rules }),
    onFatal(error) {
      throw error;
    },
  });
  const nodes = [{ url: node.agentUrl, token: node.agentToken }];
  return {
    data,
    peer: node.peer,
    connect: async (name: string, can?: string) =>
      connectAgent({
        nodes,
        name,
        key: await createAgentKey(),
        ...(can && { capabilities: [{ text: can }], threshold: 0 }),
      }),
    async stop() {
      await node.stop();
      rmSync(data, { recursive: true, force: true });
    },
  };
}
