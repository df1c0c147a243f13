/** What a call carries: values, streams, errors, and skills of different versions and schema libraries. */
import { testMesh } from 'ampmesh/testing';
import * as fc from 'fast-check';
import * as v from 'valibot';
import { describe, expect, test } from 'vitest';
import { z } from 'zod';
import * as mini from 'zod/mini';
import * as z3 from 'zod/v3';
import { type AgentDefinition, connectAgent, defineAgent, defineSkill, listTools } from '../../../client.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';

const box = z.object({ value: z.unknown() });
const echo = defineSkill({ name: 'echo', description: 'Repeats its input', input: box, output: box });
const echoer = defineAgent({ name: 'echoer', skills: [echo.handle((given) => given)] });
const workerOf = (name: string, ...skills: NonNullable<AgentDefinition['skills']>) =>
  defineAgent({ name, skills });

describe.each([false, true])('with durable: %s', (durable) => {
  test('random and large values arrive equal', async () => {
    const leaf = fc.oneof(
      fc.double(),
      fc.bigInt(),
      fc.string({ unit: 'binary' }),
      fc.uint8Array(),
      fc.date({ noInvalidDate: true }),
      fc.constantFrom(null, true, '\ud800', 2 ** 53, 1e20),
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
    const words = Object.fromEntries(Array.from({ length: 2_000 }, (_, at) => [`w${at}`, at]));
    const values = [
      ...(await fc.sample(tree, { seed: 1, numRuns: durable ? 60 : 300 })),
      words,
      'é'.repeat(300_000),
      new Uint8Array(300_000).fill(255),
    ];
    // Deep equality in vitest reads a key named `constructor`.
    const show = (value: unknown) => fc.stringify(value);
    return testMesh(async ({ user, startOn }) => {
      await startOn(1, echoer);
      for (const value of values) {
        expect(show((await user.call(echo, { value }, { durable })).value)).toBe(show(value));
      }
    });
  });

  test('a declared error arrives with its class and fields, and any other only with its name', () =>
    testMesh(async ({ user, start }) => {
      class OutOfStock extends Error {
        left = 3;
      }
      const order = defineSkill({ name: 'order', description: 'Orders a part', errors: [OutOfStock] });
      const other = Object.assign(new RangeError('too far'), { token: 'secret', data: { max: 2 } });
      await start(
        workerOf(
          'shop',
          order.handle((part) => Promise.reject(part === 'bolt' ? new OutOfStock('few left') : other)),
        ),
      );
      const errorOf = (part: string) => user.call(order, part, { durable }).catch((error) => error);
      expect(await errorOf('bolt')).toBeInstanceOf(OutOfStock);
      expect(await errorOf('bolt')).toMatchObject({ message: 'few left', left: 3 });
      const error = await errorOf('nut');
      expect(error).toMatchObject({
        code: 'AMP-1407',
        facts: { outcome: 'failed', name: 'RangeError', data: { max: 2 } },
      });
      expect(JSON.stringify(error)).not.toContain('secret');
    }));

  test('a field that only one version knows is no error, in either direction', () =>
    testMesh(async ({ user, start }) => {
      const head = { name: 'quote', description: 'Quotes a price' };
      const old = defineSkill({
        ...head,
        input: z.strictObject({ part: z.string() }),
        output: z.strictObject({ price: z.number() }),
      });
      const next = defineSkill({
        ...head,
        input: z.object({ part: z.string(), rush: z.boolean().optional() }),
        output: z.object({ price: z.number(), tax: z.number().optional() }),
      });
      await start(
        workerOf(
          'old',
          old.handle(() => ({ price: 1 })),
        ),
        workerOf(
          'next',
          next.handle(() => ({ price: 2, tax: 1 })),
        ),
      );
      expect(await user.call(next, { part: 'a', rush: true }, { to: 'old', durable })).toEqual({ price: 1 });
      expect(await user.call(old, { part: 'a' }, { to: 'next', durable })).toEqual({ price: 2 });
    }));
});

test('a file arrives with its name and type', async () => {
  const value = await testMesh(async ({ user, start }) => {
    await start(echoer);
    const file = Object.assign(new File(['a,b'], 'rows.csv', { type: 'text/csv' }), {
      // Virtual time does not wait for a real read.
      arrayBuffer: async () => new TextEncoder().encode('a,b').buffer,
    });
    const back = defineSkill({
      name: 'name',
      description: 'Names a file',
      input: z.object({ file: z.file() }),
    });
    const seen: File[] = [];
    await start(
      workerOf(
        'reader',
        back.handle((given) => String(seen.push(given.file))),
      ),
    );
    await user.call(back, { file });
    return seen[0]!;
  });
  expect([value.name, value.type, await value.text()]).toEqual(['rows.csv', 'text/csv', 'a,b']);
});

test('a value that cannot travel is an error that names its field', () =>
  testMesh(async ({ user, start }) => {
    await start(echoer);
    const cycle: unknown[] = [];
    cycle.push(cycle);
    for (const bad of [new Map(), () => 1, [undefined], cycle, new Float32Array(1)]) {
      await expect(user.call(echo, { value: { bad } })).rejects.toMatchObject({
        code: 'AMP-1005',
        facts: { path: expect.stringMatching(/^value\.bad/) },
      });
    }
  }));

test('an incompatible replica is skipped, with the reason', () =>
  testMesh(async ({ user, start, timeline }) => {
    const head = { name: 'quote', description: 'Quotes a price' };
    const input = z.object({ part: z.string() });
    const output = z.object({ price: z.number() });
    const quote = defineSkill({ ...head, input, output });
    const unreachable = () => expect.unreachable();
    await start(
      workerOf(
        'needy',
        defineSkill({ ...head, input: input.extend({ plant: z.string() }), output }).handle(unreachable),
      ),
      workerOf(
        'renamed',
        defineSkill({ ...head, input, output: z.object({ cost: z.number() }) }).handle(unreachable),
      ),
    );
    await expect(user.call(quote, { part: 'a' })).rejects.toMatchObject({
      facts: { outcome: 'not-started' },
      message: expect.stringContaining('plant'),
    });
    await start(
      workerOf(
        'good',
        quote.handle(() => ({ price: 1 })),
      ),
    );
    expect(await user.call(quote, { part: 'a' })).toEqual({ price: 1 });
    expect(timeline.filter((line) => line.includes('is skipped')).join()).toMatch(
      /renamed.*price.*needy.*plant/,
    );
  }));

test.each([
  ['Valibot', v.object({ city: v.string(), days: v.optional(v.number()) })],
  ['zod 3', z3.object({ city: z3.string(), days: z3.number().optional() })],
  ['zod/mini', mini.object({ city: mini.string(), days: mini.optional(mini.number()) })],
])('a schema of %s gives a tool its parameters, and refuses a typo', (_, input) =>
  testMesh({ nodes: 1 }, async ({ user, start }) => {
    const forecast = defineSkill({ name: 'forecast', description: 'Forecasts the weather', input });
    await start(
      workerOf(
        'weather',
        forecast.handle(({ city }) => city),
      ),
    );
    const properties = { city: { type: 'string' }, days: { type: 'number' } };
    expect(await listTools(user.agent)).toMatchObject([{ inputSchema: { properties, required: ['city'] } }]);
    await expect(user.call(forecast, { city: 'Oslo', dayz: 2 } as never)).rejects.toThrow(
      'Did you mean "days"?',
    );
  }),
);

describe('a stream', () => {
  const count = defineSkill({
    name: 'count',
    description: 'Counts up',
    output: z.object({ n: z.number() }),
    stream: true,
  });
  function createCounter() {
    const state = { madeCount: 0, isClosed: false };
    const handler = count.handle(async function* (last) {
      try {
        for (; state.madeCount < Number.parseInt(last, 10); state.madeCount++) yield { n: state.madeCount };
        if (last.endsWith('!')) throw new Error('broken');
      } finally {
        state.isClosed = true;
      }
    });
    return { state, agent: workerOf('counter', handler) };
  }

  test('waits for a slow reader, and stops when the reader leaves', () =>
    testMesh(async ({ user, startOn, sleep }) => {
      const { state, agent } = createCounter();
      await startOn(1, agent);
      for await (const { n } of user.stream(count, '1000000')) {
        await sleep(200);
        expect(state.madeCount - n).toBeLessThanOrEqual(17);
        if (n === 40) break;
      }
      await sleep(500);
      expect(state.isClosed).toBe(true);
    }));

  test('has each item once and in order although nodes are lost, and then the handler’s error', () =>
    testMesh(async (mesh) => {
      await mesh.startOn(1, createCounter().agent);
      const seen: number[] = [];
      const reading = (async () => {
        for await (const { n } of mesh.user.stream(count, '300!')) await mesh.sleep(seen.push(n) && 20);
      })();
      const failed = expect(reading).rejects.toThrow('broken');
      await mesh.sleep(500);
      await mesh.kill(1);
      await mesh.kill(0);
      await failed;
      expect(seen).toEqual([...Array(300).keys()]);
    }));

  test('arrives as a whole by mail, and a mismatch of the forms is an error', () =>
    testMesh(async ({ user, start }) => {
      await start(createCounter().agent);
      expect(await Array.fromAsync(user.stream(count, '2', { durable: true }))).toEqual([{ n: 0 }, { n: 1 }]);
      await expect(user.call(count as never, '2')).rejects.toThrow('self.stream');
      expect(() =>
        echo.handle(function* () {
          yield 1;
        } as never),
      ).toThrow('stream: true');
    }));
});

test('a stream whose worker replies with a list loses no item, and one with another reply fails', () =>
  testMesh(async ({ user, addresses, sleep }) => {
    const spread = defineSkill({ name: 'spread', description: 'Lists items', input: box, stream: true });
    const capabilities = [{ text: spread.description, tags: ['skill:spread', 'amp/calls'] }];
    const worker = await connectAgent({ nodes: addresses, name: 'plain', capabilities });
    worker.calls.serve('spread', ({ value }) => fieldsOf(value).value);
    await sleep(3_000);
    expect(await Array.fromAsync(user.stream(spread, { value: ['a', 'b'] }))).toEqual(['a', 'b']);
    await expect(Array.fromAsync(user.stream(spread, { value: 'a' }))).rejects.toThrow('is no stream');
  }));
