import { expect, onTestFinished, test } from 'vitest';
import { ask, runExpert } from '../../../client.ts';
import { nodesInProcess, untilKnown } from '../../harness/nodes.ts';

test('granting a budget to an agent of another node draws no warning of an unknown message', async () => {
  const mesh = await nodesInProcess().startSome(2);
  onTestFinished(() => mesh.stop());
  const asker = await mesh.attach(0, 'asker');
  const writer = await mesh.attach(1, 'writer', [{ text: 'writes a text about rivers' }]);
  await untilKnown(asker, [writer]);
  const warnings: string[] = [];
  for (const agent of [asker, writer]) agent.on('error', (error) => warnings.push(error.code));
  const stop = runExpert(writer, {
    judge: () => ({ confidence: 0.9, offer: 'I write it', provides: [{ id: 'text', text: 'a text' }] }),
    contribute: ({ mine }) =>
      mine.length > 0 ? [] : [{ type: 'proposal', content: 'Rivers run to the sea.', meets: ['text'] }],
  });
  onTestFinished(stop);
  const { end } = await ask(asker, {
    query: 'write a text about rivers',
    budget: { calls: 9 },
    quietMs: 100,
    offerWindowMs: 50,
  });
  expect([end, warnings]).toEqual(['complete', []]);
});
