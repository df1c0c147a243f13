/** Tasks that release 0.3.0 has stored, on Raft and on NATS, are all there after an upgrade. */
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { createAgentKey } from '../../client.ts';
import { spawnNats } from '../../node/local/spawn-nats.ts';
import { bin } from '../harness/command.ts';
import { nodesAsProcesses, until } from '../harness/nodes.ts';
import { listStores, untilBalanced, untilRedundant } from '../node/queues/stores.ts';
import { unpackRelease } from './unpack-release.ts';

const values = Array.from({ length: 600 }, (_, at) => at);

test.each(await listStores())('tasks stored by release 0.3.0 on %s are finished', async (store) => {
  const mesh = nodesAsProcesses();
  const nats = store === 'nats' ? await spawnNats(join(mesh.folder, 'nats'), { serverCount: 1 }) : undefined;
  onTestFinished(() => Promise.resolve(nats?.stop()).then(mesh.stop));
  const command = unpackRelease('0.3.0', join(mesh.folder, 'old'));
  const old = { command, flags: nats ? ['--work-store', nats.url] : [] };
  for (let at = 0; at < 2; at++) await mesh.start(old);
  const owner = await createAgentKey();
  const first = await mesh.attach(0, 'first');
  await untilRedundant(first, nats ? 2 : 1);
  const stored = first.queue('stored', { owner });
  await stored.configure({ tries: 7 });
  await stored.schedule('yearly', { cron: '0 0 29 2 *' }, 'tick');
  const serving = stored.serve((task) => (task.value === 'dead' ? task.giveUp('no') : task.value));
  const [done, dead] = await stored.addAll(['done', 'dead']);
  await until(async () => (await stored.stats()).dead === 1);
  await serving.stop();
  const filed = await stored.add('file', {
    files: [await first.blobs.put('a', 'text/plain', Uint8Array.of(9))],
  });
  const ids = await Promise.all(values.map((at) => stored.add(at, at % 10 === 0 ? { key: 'tens' } : {})));

  for (const node of mesh.nodes) await node.stop();
  for (const at of [0, 1]) await mesh.restart(at, { command: bin });
  const agent = await mesh.attach(0, 'upgraded');
  const queue = agent.queue('stored', { owner });
  const expected = {
    waiting: 601,
    done: 1,
    dead: 1,
    settings: { tries: 7 },
    schedules: [{ name: 'yearly' }],
  };
  expect(await queue.stats()).toMatchObject(expected);
  if (nats !== undefined) {
    await untilRedundant(agent, 2);
    await queue.configure({ partitions: 4 });
    await untilBalanced(queue, 2);
    expect(await queue.stats()).toMatchObject(expected);
  }

  const tens: unknown[] = [];
  agent.queue('stored').serve(
    async ({ value, files }) => {
      if (Number(value) % 10 === 0) tens.push(value);
      return files[0] === undefined ? value : [...(await agent.blobs.get(files[0]))];
    },
    { concurrency: 50 },
  );
  expect(await Promise.all(ids.map((id) => agent.queue('stored').result(id)))).toEqual(values);
  expect(tens).toEqual(values.filter((at) => at % 10 === 0));
  expect([await queue.result(done!), await queue.result(filed)]).toEqual(['done', [9]]);
  expect(await queue.show(dead!)).toMatchObject({ state: 'dead', reason: 'no' });
  if (nats !== undefined) await untilRedundant(agent, 2);
});
