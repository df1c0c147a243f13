import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { type Agent, findAgents, openTopic } from '../../../client.ts';
import { nodesAsProcesses, nodesInProcess, until } from '../../harness/nodes.ts';
import { unpackRelease } from '../../package/unpack-release.ts';
import { isLong } from '../../tiers.ts';
import { namesOf, range, sleep, soil } from './world.ts';

describe('topics', () => {
  const mesh = nodesAsProcesses();
  beforeAll(() => mesh.startSome(2));
  afterAll(() => mesh.stop());

  /** Resolves once the writer's messages reach the node. */
  async function subscribe(node: number, topic: string, writer: Agent) {
    const reader = await mesh.attach(node, 'reader');
    const counts = { received: 0, reported: 0 };
    openTopic(reader, topic).subscribe(
      () => counts.received++,
      ({ count }) => {
        counts.reported += count;
      },
    );

    let greetingCount = 0;
    openTopic(reader, `${topic}/hello`).subscribe(() => greetingCount++);
    await until(async () => {
      await openTopic(writer, `${topic}/hello`).publish('hello');
      return greetingCount > 0;
    });
    return counts;
  }

  const sizes = [
    { count: 3_000, length: 10, atOnce: 4 },
    { count: 1_000, length: 20_000, atOnce: 1_000 },
  ];
  const rows = (isLong ? [2, 6, 15] : [6]).flatMap((seconds) => sizes.map((size) => ({ seconds, ...size })));

  test.each(rows)(
    'after a stall of $seconds s, each message of $length bytes is received or reported',
    async ({ seconds, count, length, atOnce }) => {
      const writer = await mesh.attach(0, 'writer');
      const topic = `ticks/${seconds}/${length}`;
      const counts = await subscribe(1, topic, writer);

      const stalled = mesh.nodes[1]!.process;
      stalled.kill('SIGSTOP');
      const resumed = sleep(seconds * 1_000).then(() => stalled.kill('SIGCONT'));
      const publish = () => openTopic(writer, topic).publish('a'.repeat(length));
      for (const _ of range(count / atOnce)) await Promise.all(range(atOnce).map(publish));
      await resumed;

      await expect.poll(() => counts.received + counts.reported).toBe(count);
      process.stdout.write(`${topic}: ${JSON.stringify(counts)}\n`);
    },
  );

  test('a node of 0.13.0 sends and receives without a gap', async () => {
    await mesh.start({ command: unpackRelease('0.13.0', join(mesh.folder, 'old')) });
    const writers = [await mesh.attach(0, 'new'), await mesh.attach(2, 'old')];
    const counts = [await subscribe(2, 'mixed', writers[0]!), await subscribe(1, 'mixed', writers[1]!)];
    for (const writer of writers) for (const _ of range(50)) await openTopic(writer, 'mixed').publish('a');

    await until(() => counts.every(({ received }) => received === 100));
    // No event shows the absence of a report, which would be due by then.
    await sleep(11_000);
    expect(counts).toEqual(counts.map(() => ({ received: 100, reported: 0 })));
  });
});

test('the DHT finds one agent behind 40 stopped ones, and 20 on one node', async () => {
  const mesh = nodesInProcess({ index: 'dht' });
  onTestFinished(() => mesh.stop());
  await mesh.startSome(isLong ? 12 : 6);
  const user = await mesh.attach(0, 'user');
  const start = (name: string) => mesh.attach(1, name, [{ text: soil }]);
  const find = async () => namesOf(await findAgents(user, soil));

  for (const _ of range(40)) (await start('stopped')).close();
  const live = [await start('first')];
  await expect.poll(find).toEqual(['first']);

  for (const at of range(19)) live.push(await start(`live${at}`));
  await expect.poll(find).toEqual(namesOf(live));
});
