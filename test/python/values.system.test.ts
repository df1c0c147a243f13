/** Seeded random values travel from TypeScript to Python and back, and the other way round. */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { beforeAll, expect, test } from 'vitest';
import { z } from 'zod';
import { createAgentKey, defineAgent, defineSkill, type RunningAgent, startAgents } from '../../client.ts';
import { fromRoot, untilAble, useIntegrationMesh } from '../harness/integration-mesh.ts';
import { readFirstSeed } from '../tiers.ts';
import { openSharedVenv } from './venv.ts';

const { mesh, launch, atEnd } = useIntegrationMesh();
const box = z.object({ value: z.unknown() });
const skillOf = (name: string) =>
  defineSkill({ name, description: 'Repeats its input', input: box, output: box });
const seed = readFirstSeed(1);
let self: RunningAgent;
let receivedCount = 0;

beforeAll(async () => {
  const [venv, { agentUrl: url, agentToken: token }] = await Promise.all([openSharedVenv(), mesh.start()]);
  const echo = skillOf('echo_typescript').handle((given) => {
    receivedCount++;
    return given;
  });
  self = (
    await startAgents([defineAgent({ name: 'typescript', skills: [echo] })], {
      connect: async () => ({ nodes: [{ url, token }], key: await createAgentKey() }),
    })
  )[0]!;
  atEnd(() => self.stop());
  const { ended } = launch([venv.python, fromRoot('test/python/echo_agent.py')]);
  await Promise.race([
    untilAble(self.agent, 'python'),
    ended.then(({ stderr }) => expect.unreachable(stderr)),
  ]);
});

const leaf = fc.oneof(
  fc.double(),
  fc.bigInt({ min: 2n ** 53n }),
  fc.integer(),
  fc.string({ unit: 'binary' }),
  fc.uint8Array(),
  fc.date({ min: new Date('0001-01-02'), max: new Date('9999-12-30'), noInvalidDate: true }),
  fc.constantFrom(null, true, 2 ** 53, 1e20),
);
const key = fc.oneof(fc.string(), fc.constantFrom('prototype', 'constructor', '__proto__', 'amp/call'));
const { tree } = fc.letrec((tie) => ({
  tree: fc.oneof(
    { maxDepth: 3 },
    leaf,
    fc.array(tie('tree'), { maxLength: 4 }),
    fc.array(fc.tuple(key, tie('tree')), { maxLength: 4 }).map(Object.fromEntries),
  ),
}));

test.each([false, true])('values from TypeScript return equal (durable: %s)', async (durable) => {
  const values = [
    ...(await fc.sample(tree, { seed, numRuns: durable ? 50 : 300 })),
    new Uint8Array(300_000).fill(255),
  ];
  // Deep equality in vitest reads a key named `constructor`.
  for (const value of values) {
    assert.deepEqual((await self.call(skillOf('echo_python'), { value }, { durable })).value, value);
  }
  const spread = defineSkill({
    name: 'spread',
    description: 'Streams a list',
    input: box,
    output: box,
    stream: true,
  });
  const items = await Array.fromAsync(
    self.stream(spread, { value: values }, { durable }),
    (item) => item.value,
  );
  assert.deepEqual(items, values);
});

test.each([false, true])('values from Python return equal (durable: %s)', async (durable) => {
  const input = z.object({ seed: z.int(), count: z.int(), durable: z.boolean() });
  const send = defineSkill({ name: 'send', description: 'Sends random values', input, output: box });
  const count = durable ? 50 : 300;
  const before = receivedCount;
  expect(await self.call(send, { seed, count, durable }, { timeoutMs: 240_000 })).toEqual({ value: [] });
  expect(receivedCount - before).toBe(count + 1);
});
