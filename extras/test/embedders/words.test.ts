import { expect, onTestFinished, test } from 'vitest';
import { createConceptCodebook } from '../../../discovery/dht/index.ts';
import { readQueryVector, writeQueryVector } from '../../../discovery/dht/query-vector.ts';
import { compareQuantized, readWordTable } from '../../../discovery/embed/index.ts';
import { embedLayers } from '../../../discovery/layered-vector.ts';
import { readVector } from '../../../discovery/vector-annex.ts';
import { openWordVectors } from '../../../node/adapters/embedders/index.ts';
import { createWordSimilarity } from '../../../node/adapters/embedders/open-words.ts';
import { wakeThresholdDefault } from '../../../node/runtime/messaging/index.ts';
import { nodesInProcess, until } from '../../../test/harness/nodes.ts';
import { catalog } from '../../agents/catalog.ts';
import { experts } from '../../agents/saas/index.ts';

const words = openWordVectors();
const common = words.common!;
const near = (a: string, b: string, by = words) =>
  compareQuantized(embedLayers(by, a, undefined), embedLayers(by, b, undefined));

test.each([
  ['headstone', 'grave'],
  ['haedstone', 'grave'],
  ['headstones', 'grave'],
])('"%s" matches the capability "%s" through the word table', (a, b) => {
  expect(near(a, b)).toBeGreaterThan(wakeThresholdDefault);
  expect(near(a, 'invoices')).toBeLessThan(wakeThresholdDefault);
});

test('"profile this table" matches table profilers and no web developers', async () => {
  const mesh = await nodesInProcess().startSome(1);
  onTestFinished(() => mesh.stop());
  const woken: string[] = [];
  const agents = await Promise.all(
    [...experts, catalog.get('csv-profile')!].map(({ name, capability, tags }) =>
      mesh.attach(0, name, [{ text: capability, tags: [...tags] }]),
    ),
  );
  for (const agent of agents) agent.on('message', () => woken.push(agent.name));
  await (await mesh.attach(0, 'asker')).broadcast('profile this table');
  await until(() => woken.length > 0);
  // What the node sent them comes before its answer.
  await Promise.all(agents.map((agent) => agent.listPeers()));
  expect(woken).toEqual(['csv-profile']);
});

test('a holder of the last release finds its own space and buckets in a query with all layers', () => {
  const vector = embedLayers(
    words,
    'tune a piano',
    Int8Array.from({ length: 384 }, (_, at) => at),
  );
  const asked = writeQueryVector(words, 'c7', vector);
  expect([asked.space, asked.buckets[0], readVector(asked.vector)!.length]).toEqual(['builtin-1', 'c7', 256]);
  expect(
    compareQuantized(readVector(asked.vector)!, embedLayers(common, 'tune a piano', undefined)),
  ).toBeGreaterThan(0.99);
  expect(readQueryVector(words, asked)).toEqual(vector);
  expect(createConceptCodebook(words)).toHaveLength(createConceptCodebook(common).length);
});

test('another file is refused as the table', () => {
  expect(() => readWordTable((_, count) => new DataView(new ArrayBuffer(count)))).toThrow('AMP-2401');
});

test('an unknown word matches only itself', () => {
  const near = createWordSimilarity();
  const can = 'Support for passwords, Zyxqel and printers';
  expect(near('How do I connect to Zyxqel?', can)).toBeGreaterThan(0.3);
  expect(near('How do I connect to Qwvorx?', can)).toBeLessThan(0.2);
});
