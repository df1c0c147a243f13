/** The names of an output's fields mean nothing to the library, on any path that a result can take. */
import assert from 'node:assert/strict';
import { type TestMesh, testMesh } from 'ampmesh/testing';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { type AmpError, defineAgent, defineSkill } from '../../../client.ts';
import { readFirstSeed } from '../../tiers.ts';

const echo = defineSkill({ name: 'echo', description: 'Returns its JSON text as a value', output: z.any() });

test('an output with a field `next` arrives, and an iterator still needs a stream', async () => {
  const lazy = defineSkill({ name: 'lazy', description: 'Returns an iterator', output: z.any() });
  const skills = [echo.handle((text) => JSON.parse(text)), lazy.handle(() => [1, 2].values())];
  const page = { items: ['T-1'], next: null };

  await testMesh({ nodes: 2, seed: 1 }, async ({ start, user }) => {
    await start(defineAgent({ name: 'desk', skills }));
    expect(await user.call(echo, JSON.stringify(page))).toEqual(page);
    await expect(user.call(lazy, 'all')).rejects.toThrow('stream: true');
  });
});

test.each([{ durable: false }, { durable: true }])(
  'an error whose data cannot be sent arrives without it: %o',
  async (options) => {
    const save = defineSkill({ name: 'save', description: 'Saves a ticket' });
    const failing = save.handle((kind) => {
      const data = kind === 'plain' ? { status: 503 } : { retry: () => 1 };
      throw Object.assign(new RangeError('the tracker is down'), { data });
    });

    await testMesh({ nodes: 2, seed: 1 }, async ({ start, user }) => {
      await start(defineAgent({ name: 'desk', skills: [failing] }));
      const factsOf = (kind: string) =>
        user.call(save, kind, options).catch((error: AmpError) => error.facts);
      const expected = { name: 'RangeError', reason: 'the tracker is down' };
      expect(await factsOf('plain')).toMatchObject({ ...expected, data: { status: 503 } });
      expect(await factsOf('function')).toMatchObject({ ...expected, data: undefined });
    });
  },
);

/** Names that JavaScript, the protocol or the library's own envelopes give a meaning to. */
const names = [
  ...['next', 'then', 'return', 'toJSON', 'constructor', 'prototype', '__proto__', 'length', 'toString'],
  ...[
    'value',
    'types',
    'blob',
    'error',
    'items',
    'name',
    'data',
    'done',
    'type',
    'files',
    'question',
    'text',
  ],
  ...['amp/call', 'amp/tool', 'amp/long', ''],
];
const field = fc.tuple(fc.oneof(fc.constantFrom(...names), fc.string()), fc.jsonValue({ maxDepth: 1 }));
const generated = await fc.sample(fc.array(field, { maxLength: 4 }), { seed: readFirstSeed(1), numRuns: 20 });
const outputs: readonly string[] = [
  ...names.map((name) => [[name, 'x']]),
  names.map((name) => [name, null]),
  ...generated,
].map((fields) => JSON.stringify(Object.fromEntries(fields)));

const stateful = defineSkill({
  name: 'stateful',
  description: 'Returns its JSON text as a value, for a key',
  output: z.any(),
  state: { name: 'nothing', initial: {} },
});
const once = defineSkill({
  name: 'once',
  description: 'Streams its JSON text',
  output: z.any(),
  stream: true,
});

const paths: Record<string, (user: TestMesh['user'], text: string) => Promise<unknown>> = {
  'a call': (user, text) => user.call(echo, text),
  mail: (user, text) => user.call(echo, text, { durable: true }),
  'a call with a key': (user, text) => user.call(stateful, text, { key: 'one' }),
  'a stream': async (user, text) => (await Array.fromAsync(user.stream(once, text)))[0],
  'a stream by mail': async (user, text) =>
    (await Array.fromAsync(user.stream(once, text, { durable: true })))[0],
  'a part': async (user, text) =>
    (await user.formCoalition({ goal: 'Repeat', parts: { only: echo.with(text) } })).results.only,
};

test.each(Object.keys(paths))('outputs with any field names arrive equal through %s', async (path) => {
  const parse = (text: string) => JSON.parse(text);
  const skills = [echo.handle(parse), stateful.handle(parse), once.handle((text) => [parse(text)])];

  await testMesh({ nodes: 2, seed: 1 }, async ({ start, user }) => {
    await start(defineAgent({ name: 'desk', skills }));
    // Deep equality in vitest reads a key named `constructor`.
    for (const text of outputs) assert.deepEqual(await paths[path]!(user, text), parse(text), text);
  });
});
