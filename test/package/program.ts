/** A program as users write it, by the names of the package alone: a node, and an agent that is found and asked. */
import { type Agent, AmpError, connectAgent, createAgentKey, type Did } from 'ampmesh';
import { fromStore } from 'ampmesh/client';
import { createSimilarity, openSqliteStore, type RunningNode, startNode } from 'ampmesh/node';

const data = process.argv[2] ?? 'own-node';
const node: RunningNode = await startNode({
  name: 'own',
  data,
  mesh: `own-${process.pid}`,
  port: 0,
  host: ['127.0.0.1'],
  listen: ['/ip4/127.0.0.1/tcp/0'],
  announce: [],
  bootstrap: [],
  mdns: false,
  relay: false,
  swarmKey: '',
  hosts: [],
  origins: [],
  blobBytesMax: 2 ** 20,
  messagesPerSecondMax: 200,
  wakeThreshold: 0.2,
  onFatal(error) {
    throw error;
  },
});
const store = openSqliteStore({ file: `${data}/agents.sqlite` });
const capabilities = [{ text: 'Tunes pianos' }];
const [asker, hearer] = await Promise.all(
  ['asker', 'hearer'].map(
    async (name): Promise<Agent> =>
      connectAgent({
        nodes: [{ url: node.agentUrl, token: node.token }],
        name,
        key: await createAgentKey(),
        store: fromStore(store),
        ...(name === 'hearer' ? { capabilities } : {}),
      }),
  ),
);
if (asker === undefined || hearer === undefined) throw new AmpError('AMP-1501', 'Nobody joined.');
const heard = new Promise<string>((resolve) => hearer.on('message', (message) => resolve(message.type)));
let found: Did | undefined;
while (found === undefined) found = (await asker.discover('piano tuning'))[0]?.hits[0]?.agent;
await asker.send({ type: 'question', to: found, content: 'Do you hear me?' });
process.stdout.write(`heard a ${await heard}\n`);
if (createSimilarity()('piano tuning', capabilities[0]!.text) < 0.3) throw new Error('They mean the same.');
for (const agent of [asker, hearer]) agent.close();
await node.stop();
store.close();
