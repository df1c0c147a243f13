/** What must not arrive beside a chain. All data is invented and model-written. */
import { expect, test } from 'vitest';
import { startSourceMesh, time } from './source-mesh.ts';

test('a host without a digit links two notes, other list items lead nowhere, and a miss is admitted', async () => {
  const { share, ask } = await startSourceMesh();
  await share('notes', {
    'export.md': 'The nightly export stalls when it writes to vault.corp.example.',
    'order.md': 'The order ord-58213 did fail.',
    'todo.md': '- The invoice page shows a 500, request req-7f3a91.\n- Renew TLS in February.\n- Buy milk\n',
  });
  await share('wiki', {
    'a.md': 'We retired vault.corp.example last week.',
    'b.md': 'TLS came in February.',
  });
  expect((await ask('Why does the nightly export stall?')).facts).toContain('We retired');

  await share('logs', { 'app.log': `${time(0)} ERROR req-7f3a91 TypeError\n` });
  const chain = await ask('Why does the invoice page show a 500?');
  expect(chain.text.match(/(?<=^Source: )\w+/gm)).toEqual(['notes', 'logs']);
  expect(chain.text).toContain('ampmesh query');

  const missed = await ask('Why did the order ord-99120 fail?').then(({ text }) => text, String);
  expect(missed).toMatch(/No source covers.*mentions ord-99120/);
  expect(missed).not.toContain('ord-58213');
});
