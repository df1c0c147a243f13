/**
 * Many agents and two slots, judged by what the model server saw. In the long tier they are 250, each with its
 * socket and its store, and a call takes half a second.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { requestTask } from '../../../client.ts';
import type { ModelCall } from '../../harness/model-server.ts';
import { until } from '../../harness/nodes.ts';
import { asOperator, isLongRun, openWorkshop } from './workshop.ts';

/** How many agents of each kind, and how many tasks each gets. Greedy ones ask first, and for more. */
const [few, many] = isLongRun ? [10, 220] : [1, 6];
const kinds = [
  { name: 'idle', count: few, tasks: 1, priority: 'idle' },
  { name: 'greedy', count: few, tasks: 8, priority: 'normal' },
  { name: 'modest', count: many, tasks: 2, priority: 'normal' },
  { name: 'urgent', count: few, tasks: 2, priority: 'urgent' },
];
const nameOf = (call: ModelCall) => /^You are ([\w-]+)/.exec(call.prompt.system)![1]!;

async function openScarceModel() {
  const load = { now: 0, most: 0 };
  async function steady() {
    load.most = Math.max(load.most, ++load.now);
    await sleep(isLongRun ? 500 : 20);
    load.now -= 1;
    return { text: 'Done.' };
  }
  const shop = await openWorkshop([{ modelSlots: ['2'] }], { scripts: { steady } });
  onTestFinished(() => shop.stop());
  // Holds both slots until it leaves, so that all calls wait at once.
  const holder = await shop.mesh.attach(0, 'holder');
  for (const request of ['a', 'b']) holder.tellNode({ type: 'slot', request, endpoint: shop.server.url });
  const untilWaiting = (count: number) =>
    until(
      async () =>
        (await (await asOperator(shop.mesh.nodes[0]!, '/resources')).json()).endpoints[0]?.waiting === count,
    );
  return { shop, load, holder, untilWaiting };
}

test('shares are fair, urgent comes before idle, no call is lost, and the server is never over its limit', {
  timeout: isLongRun ? 900_000 : 90_000,
}, async () => {
  const { shop, load, holder, untilWaiting } = await openScarceModel();
  const answers: Promise<unknown>[] = [];
  for (const { name, count, tasks, priority } of kinds) {
    const { dids } = await shop.start(
      name,
      { model: shop.model('steady'), priority, budget: { callsAtOnce: tasks } },
      { count },
    );
    for (const did of dids) {
      for (let at = 0; at < tasks; at += 1) {
        answers.push(
          requestTask(shop.asker, did, 'Work', { deadlineMs: 900_000 }).then((result) => result.content),
        );
      }
    }
    await untilWaiting(answers.length);
  }
  holder.close();
  expect(await Promise.all(answers)).toEqual(answers.map(() => 'Done.'));
  const { calls } = shop.server;
  expect([calls.length, load.most]).toEqual([answers.length, 2]);

  // Two calls that are granted together may arrive in either order: hence one place of slack.
  const placesOf = (kind: string) => calls.flatMap((call, at) => (nameOf(call).startsWith(kind) ? [at] : []));
  expect(Math.max(...placesOf('urgent'))).toBeLessThanOrEqual(2 * few);
  expect(Math.min(...placesOf('idle'))).toBeGreaterThanOrEqual(calls.length - few - 1);
  expect(Math.max(...placesOf('modest'))).toBeLessThanOrEqual(2 * few + 2 * (few + many));
  if (!isLongRun) return;

  const contested = calls.filter((call) => /^(greedy|modest)/.test(nameOf(call))).slice(0, 2 * (few + many));
  const shares = [...Map.groupBy(contested, nameOf).values()].map((own) => own.length / 2);
  const busyMs = calls.reduce((sum, call) => sum + call.endedAtMs! - call.atMs, 0);
  const busy = busyMs / 2 / (calls.at(-1)!.endedAtMs! - calls[0]!.atMs);
  const least = Math.min(...shares);
  const most = Math.max(...shares);
  console.log({
    agents: new Set(calls.map(nameOf)).size,
    calls: calls.length,
    atOnce: load.most,
    shares: [least, most],
    busy,
  });
  expect([shares.length, least >= 0.9, most <= 1.1]).toEqual([few + many, true, true]);
  expect(busy).toBeGreaterThanOrEqual(0.95);
});

test('a call that waits is made after its node was restarted', async () => {
  const { shop, untilWaiting } = await openScarceModel();
  const done = (await shop.start('patient', { model: shop.model('steady') })).task('Work');
  await untilWaiting(1);
  const node = shop.mesh.nodes[0]!;
  await node.stop();
  await shop.mesh.restart(0, { port: Number(new URL(node.httpUrl).port) });
  expect(await done).toBe('Done.');
});
