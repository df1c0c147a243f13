/** After 4N life cycles and their expiry, each process holds what it held after N, apart from the collections of `bounds.ts`. */
import { test } from 'vitest';
import { sentenceModels } from '../../../node/adapters/embedders/index.ts';
import { fetchModelFiles } from '../../../node/adapters/embedders/model-files.ts';
import { ofAgents, ofDeployments, ofNodes, ofProcesses, withSignals } from './cycles.ts';
import { playCycles } from './play-cycles.ts';

test('TypeScript agents, and every way into a node', () =>
  playCycles({
    cycles: { ...ofAgents, ...withSignals, ...ofNodes, ...ofProcesses },
    language: 'typescript',
  }));

test('deployments', () => playCycles({ cycles: ofDeployments, language: 'typescript' }));

test('Python agents, with the DHT index and the embedding model', async () => {
  const folder = await fetchModelFiles(sentenceModels.auto, { home: process.env.AMPMESH_HOME! });
  const settings = ['index=dht', 'embedder=auto', `embedderModelsFolder=${folder}`];
  const cycles = { ...ofAgents, 'http-unknown': ofNodes['http-unknown']! };
  await playCycles({ cycles, language: 'python', settings });
});
