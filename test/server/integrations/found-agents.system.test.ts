/** With the real embedding model, `ask` reaches the agents that `discover` finds, although nodes route without it. */
import { expect, test, vi } from 'vitest';
import { ask } from '../../../client.ts';
import { isSentenceModelInstalled, sentenceModels } from '../../../node/adapters/embedders/index.ts';
import { fetchModelFiles } from '../../../node/adapters/embedders/model-files.ts';
import { fromRoot, untilAble, useIntegrationMesh } from '../../harness/integration-mesh.ts';
import { until } from '../../harness/nodes.ts';
import { openSharedVenv } from '../../python/venv.ts';

const { mesh, launch } = useIntegrationMesh();
const cases = {
  python: { can: 'Administers Kubernetes', query: 'kubectl pod CrashLoopBackOff' },
  assistant: { can: 'Knows Harry Potter', query: 'Dumbledore, Hogwarts, Voldemort' },
};

test.skipIf(!isSentenceModelInstalled())(
  'a Python agent and an assistant offer for a request in other words',
  async () => {
    const embedderModelsFolder = await fetchModelFiles(sentenceModels.auto, {
      home: process.env.AMPMESH_HOME!,
    });
    vi.stubEnv('AMPMESH_HOME', mesh.folder);
    const node = await mesh.start({ embedder: 'auto', embedderModelsFolder });
    const asker = await mesh.attach(node, 'asker');
    const worker = fromRoot('test/server/integrations/kinds/worker.py');
    launch([(await openSharedVenv()).python, '-B', worker, cases.python.can], {
      PYTHONPATH: fromRoot('python'),
    });
    const params = { name: 'announce', arguments: { can: [cases.assistant.can] } };
    const headers = { 'content-type': 'application/json', accept: 'application/json, text/event-stream' };
    await fetch(`${node.httpUrl}/mcp?name=assistant`, {
      method: 'POST',
      headers: { ...headers, authorization: `Bearer ${node.agentToken}` },
      body: JSON.stringify({ jsonrpc: '2.0', id: 1, method: 'tools/call', params }),
    }).then((response) => response.text());

    for (const [name, { query }] of Object.entries(cases)) {
      const { did } = await untilAble(asker, name);
      const isFound = async () =>
        (await asker.discover(query, { similarityMin: 0.25 }))[0]!.hits[0]?.agent === did;
      await until(isFound);
      const offered = new AbortController();
      const offers: string[] = [];
      const onOffer = ({ agent }: { agent: string }) => offers.push(agent) && offered.abort();
      await ask(asker, { query, onOffer, signal: offered.signal, firstOfferMs: 20_000 }).catch(String);
      expect.soft(offers, name).toEqual([did]);
    }
  },
);
