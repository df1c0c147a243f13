import { expect, test, vi } from 'vitest';
import { sourceTools } from '../../../apps/sources/client/index.ts';
import { callRoute } from '../../web/scene.ts';
import { startRealFleet } from './real-fleet.ts';

const sql = 'SELECT count(*) FROM lines';

test('real machines are selected, cited, missed and retired by their names', async () => {
  const { mesh, laptop, asker, sources, share, ask } = await startRealFleet();
  for (const name of ['cron', 'mail']) {
    await share(1, name, { [`${name}.log`]: '2026-03-09T08:00:00Z ready\n' });
  }

  // One packet carries the requests for all three sources, and no other machine gets any.
  const arrivals = mesh.nodes.slice(1).map(({ peer }) => vi.spyOn(peer.calls, 'fromNode'));
  expect((await sources.query({ sql, on: 'role=web,!web[2-3]' })).rows).toHaveLength(3);
  expect(
    arrivals.map(({ mock }) => mock.calls.filter(([, bytes]) => Buffer.from(bytes).includes(sql)).length),
  ).toEqual([1, 0, 0]);

  const { text } = await ask('What happened with rel-4418?', { on: 'web*' });
  expect(text).toMatch(/log on web[23].*2 of 3 machines: not web1[\s\S]*3 of 3 machines answered/);
  expect(text).not.toContain('use prices');

  const context = { agent: asker, passagesMax: 10 };
  const opened = await sourceTools.read_document.run(
    { file: 'app.log', owner: 'log on web3', place: 'byte 0' },
    context,
  );
  expect(opened.sources).toMatchObject([{ text: expect.stringContaining('req-310000') }]);
  await expect(sourceTools.query.run({ sql, on: 'web1' }, { ...context, on: 'web2' })).rejects.toThrow(
    'AMP-1502',
  );

  expect(await (await callRoute(mesh.nodes[2]!, '/members', { change: 'retire' })).json()).toMatchObject({
    unheard: [],
  });
  for (const node of mesh.nodes.slice(2)) await node.stop();
  const countMachines = async () =>
    (await sources.query({ sql, on: 'web*', timeoutMs: 5_000 })).coverage.machines;
  await expect.poll(countMachines).toEqual({ answered: 1, total: 2 });

  await callRoute(laptop, '/members', { change: 'remove', node: 'web3' });
  await expect.poll(countMachines).toEqual({ answered: 1, total: 1 });
});
