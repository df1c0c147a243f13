/** A question right after a folder is shared. */
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { expect, test, vi } from 'vitest';
import { findOwners } from '../../../apps/documents/client/index.ts';
import { createShareKind } from '../../../apps/launch/folder/share-kind.ts';
import {
  askOrRecall,
  composeAnswer,
  connectAgent,
  createAgentKey,
  createMemoryStore,
  serveModel,
} from '../../../client.ts';
import { untilAble, useIntegrationMesh } from '../../harness/integration-mesh.ts';
import { until } from '../../harness/nodes.ts';
import { writeFiles } from './owners.ts';

const { mesh, serve, atEnd } = useIntegrationMesh();

test('an answer says that embeddings are missing, with or without an LLM, until they are done', async () => {
  const held = Promise.withResolvers<void>();
  const url = await serve(async (request, response) => {
    const { input } = (await json(request)) as { input: string[] };
    if (input.some((text) => text.includes('Bicycles'))) await held.promise;
    const data = input.map((text, index) => ({
      index,
      embedding: /hotel/.test(text) ? [1, 0, 0, 0] : [0, 1, 0, 0],
    }));
    response.end(JSON.stringify({ data }));
  });
  const node = await mesh.start();
  const asker = await mesh.attach(node, 'asker');
  const nodes = [{ url: node.agentUrl, token: node.agentToken }];
  const agent = await connectAgent({ nodes, name: 'hr', key: await createAgentKey(), threshold: 0 });
  const rule = 'The hotel limit is 110 euros.';
  const folder = writeFiles(join(mesh.folder, 'hr'), {
    'travel.txt': rule,
    'yard.txt': 'Bicycles stay outside.',
  });
  const kind = createShareKind('hr', { folder, share: 'passages', embeddings: { url, model: 'held' } });
  const note = vi.fn();
  atEnd(
    kind.serve({
      agent,
      store: createMemoryStore(),
      folder: mesh.folder,
      note,
      warn: vi.fn(),
      onDrain: vi.fn(),
    }),
  );
  atEnd(() => agent.close());
  await until(
    async () =>
      note.mock.calls.length > 0 &&
      (await findOwners(asker, 'hotel')).some(({ similarity }) => similarity > 0),
  );
  const init = { query: 'What is the hotel limit?', answers: createMemoryStore(), firstOfferMs: 60_000 };
  const answer = async () => composeAnswer(await askOrRecall(asker, init)).text;
  expect(await answer()).toMatch(/> The hotel limit.*hr is still indexing/s);

  const writer = await mesh.attach(node, 'writer', [{ text: 'Answers questions about the hotel limit' }]);
  const call = async () => ({ text: `${rule} [1]`, tokenCount: 1 });
  atEnd(serveModel(writer, { can: 'Answers questions', models: [{ name: 'mock', call }] }));
  await untilAble(asker, 'writer');
  expect(await answer()).toMatch(/^The hotel limit.*hr is still indexing/s);

  held.resolve();
  await until(async () => (await findOwners(asker, 'hotel'))[0]!.hasSummary);
  expect(await answer()).not.toContain('still indexing');
});
