/** Large values, mail and signals outlast long waits, faults and absent agents. */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { connectAgent, createAgentKey, defineAgent, defineSkill, startAgents } from 'ampmesh';
import { testMesh } from 'ampmesh/testing';
import { expect, onTestFinished, test } from 'vitest';
import * as z from 'zod';
import { nodesInProcess } from '../../harness/nodes.ts';

const minuteMs = 60_000;
const hour = { timeLimitMs: 60 * minuteMs };
/** Above 192 KiB, a value travels apart from its call. */
const large = (letter: string) => letter.repeat(250_000);
const summary = (text: string) => `${text.length} ${text[0]}`;

const measure = defineSkill({ name: 'measure', description: 'Measures a text', readOnly: true });
const print = defineSkill({ name: 'print', description: 'Prints a report', readOnly: true });
const pages = defineSkill({ name: 'pages', description: 'Lists pages', stream: true });

const createMeasurer = (name: string, workMs = 0, concurrency = 16) =>
  defineAgent({
    name,
    skills: [measure.handle((text, self) => self.sleep(workMs).then(() => summary(text)), { concurrency })],
  });

function collectGarbage(): void {
  setFlagsFromString('--expose-gc');
  runInNewContext('gc')();
}

test('a large input reaches a second replica after the first has read it and crashed', () =>
  testMesh(async ({ user, startOn, crash, until }) => {
    const readers: number[] = [];
    for (const node of [1, 2]) {
      const handler = measure.handle(async (text, self) => {
        if (readers.push(node) === 1) await self.sleep(50_000);
        return summary(text);
      });
      await startOn(node, defineAgent({ name: `measurer-${node}`, skills: [handler] }));
    }

    const result = user.call(measure, large('a'));
    await until(() => readers);
    await crash(readers[0]!);
    expect(await result).toBe('250000 a');
  }));

test('one large input goes to several workers at once, and again later', () =>
  testMesh(async ({ user, start }) => {
    const names = ['a', 'b', 'c', 'd'];
    await start(...names.map((name) => createMeasurer(name)));

    for (const _ of [1, 2]) {
      const results = await Promise.all(
        [...names, ...names].map((to) => user.call(measure, large('a'), { to })),
      );
      expect(new Set(results)).toEqual(new Set(['250000 a']));
    }
  }));

test('cancelling one of two calls with the same large input leaves the other its input', () =>
  testMesh({ roundTripMs: 400 }, async ({ user, startOn, sleep }) => {
    await startOn(1, createMeasurer('measurer', 2_000, 1));
    const cancelled = new AbortController();
    const first = user.call(measure, large('a'), { signal: cancelled.signal }).catch(() => 'cancelled');
    const second = user.call(measure, large('a'));

    await sleep(100);
    cancelled.abort();
    expect(await Promise.all([first, second])).toEqual(['cancelled', '250000 a']);
  }));

test('a large input waits for a quarter of an hour in a queue', () =>
  testMesh({ ...hour, nodes: 2 }, async ({ user, startOn }) => {
    await startOn(1, createMeasurer('measurer', 5 * minuteMs, 1));
    const calls = [...'abcd'].map((letter) =>
      user.call(measure, large(letter), { timeoutMs: 30 * minuteMs }),
    );
    expect(await Promise.all(calls)).toEqual([...'abcd'].map((letter) => `250000 ${letter}`));
  }));

test('a waiting call with a large input moves to a replica that starts later', () =>
  testMesh(async ({ user, startOn, sleep }) => {
    await startOn(1, createMeasurer('busy', 100_000, 1));
    const calls = [...'ab'].map((letter) => user.call(measure, large(letter), { timeoutMs: 150_000 }));
    await sleep(70_000);
    await startOn(2, createMeasurer('idle'));
    expect(await Promise.all(calls)).toEqual(['250000 a', '250000 b']);
  }));

test('a reader that pauses for a quarter of an hour gets every large item, also equal ones', () =>
  testMesh({ ...hour, nodes: 2 }, async ({ user, startOn, sleep }) => {
    const letters = [...'aabbccddeeffgghhiijj'];
    await startOn(1, defineAgent({ name: 'book', skills: [pages.handle(() => letters.map(large))] }));

    const read: string[] = [];
    for await (const page of user.stream(pages, 'all', { timeoutMs: 30 * minuteMs })) {
      if (read.push(summary(page)) === 1) await sleep(15 * minuteMs);
    }
    expect(read).toEqual(letters.map((letter) => `250000 ${letter}`));
  }));

test('a large output arrives although its worker stops as soon as it has replied', () =>
  testMesh({ roundTripMs: 600 }, async ({ user, startOn, until }) => {
    let hasBegun = false;
    const handler = print.handle(async (_, self) => {
      hasBegun = true;
      await self.sleep(1_000);
      return large('r');
    });
    const [printer] = await startOn(1, defineAgent({ name: 'printer', skills: [handler] }));

    const report = user.call(print, 'sales');
    await until(() => hasBegun);
    await printer.stop();
    expect(summary(await report)).toBe('250000 r');
  }));

test('a large output reaches a caller whose machine was frozen for a while', () =>
  testMesh(async ({ startOn, freeze, thaw, sleep }) => {
    const handler = print.handle((_, self) => self.sleep(2_000).then(() => large('r')));
    await startOn(1, defineAgent({ name: 'printer', skills: [handler] }));
    const [reader] = await startOn(2, defineAgent({ name: 'reader' }));

    const report = reader.call(print, 'sales');
    await sleep(1_000);
    await freeze(2);
    await thaw(2);
    expect(summary(await report)).toBe('250000 r');
  }));

test('a slow reader gets the large items of a finished stream, although their machine has crashed', () =>
  testMesh(async ({ user, startOn, sleep, crash }) => {
    await startOn(1, defineAgent({ name: 'book', skills: [pages.handle(() => [...'abcd'].map(large))] }));

    const read: string[] = [];
    for await (const page of user.stream(pages, 'all')) {
      if (read.push(summary(page)) === 1) await sleep(5_000).then(() => crash(1));
    }
    expect(read).toEqual([...'abcd'].map((letter) => `250000 ${letter}`));
  }));

test('a large output reaches a caller that has moved to another node', () =>
  testMesh(async ({ startOn, kill, sleep }) => {
    const handler = print.handle((_, self) => self.sleep(2_000).then(() => large('r')));
    await startOn(1, defineAgent({ name: 'printer', skills: [handler] }));
    const [reader] = await startOn(2, defineAgent({ name: 'reader' }));

    const report = reader.call(print, 'sales');
    await sleep(1_000);
    await kill(2);
    expect(summary(await report)).toBe('250000 r');
  }));

test('a large output crosses a partition that heals after a while', () =>
  testMesh(async ({ user, startOn, cut, heal, sleep }) => {
    const handler = print.handle((_, self) => self.sleep(2_000).then(() => large('r')));
    await startOn(1, defineAgent({ name: 'printer', skills: [handler] }));

    const report = user.call(print, 'sales', { timeoutMs: 120_000 });
    await sleep(1_000);
    await cut([0, 2], [1]);
    await sleep(20_000);
    await heal();
    expect(summary(await report)).toBe('250000 r');
  }));

test('mail with a large input waits for an agent that is away for twenty minutes', () =>
  testMesh({ ...hour, nodes: 2 }, async ({ user, startOn, sleep }) => {
    const [first] = await startOn(1, createMeasurer('measurer'));
    await first.stop();

    const result = user.call(measure, large('m'), { to: first, durable: true, timeoutMs: 40 * minuteMs });
    await sleep(20 * minuteMs);
    await startOn(1, createMeasurer('measurer'));
    expect(await result).toBe('250000 m');
  }));

test('a delayed call keeps its large input, and a repetition gets its large output', () =>
  testMesh({ ...hour, nodes: 1 }, async ({ user, start, sleep }) => {
    const copy = defineSkill({ name: 'copy', description: 'Copies a text', state: { name: 'copies' } });
    await start(defineAgent({ name: 'copier', skills: [copy.handle((text) => text.toUpperCase())] }));

    const init = { key: 'k', idempotencyKey: 'once', delayMs: 12 * minuteMs };
    await user.submit(copy, large('c'), init);
    await sleep(25 * minuteMs);
    expect(summary(await user.call(copy, large('c'), init))).toBe('250000 C');
  }));

test('a part with a large input gets a second attempt at another bidder', () =>
  testMesh(async ({ user, start }) => {
    let runCount = 0;
    const handler = measure.handle((text) => {
      runCount += 1;
      if (runCount === 1) throw new Error('out of paper');
      return summary(text);
    });
    await start(...['a', 'b'].map((name) => defineAgent({ name, skills: [handler] })));

    const parts = { one: measure.with(large('p')), two: measure.with(large('p')) };
    const { results } = await user.formCoalition({ goal: 'Measure', parts });
    expect(results).toEqual({ one: '250000 p', two: '250000 p' });
  }));

test('a declared error brings its large field', () =>
  testMesh(async ({ user, startOn }) => {
    class Rejected extends Error {
      report = large('e');
    }
    const lint = defineSkill({ name: 'lint', description: 'Lints a file', errors: [Rejected] });
    await startOn(
      1,
      defineAgent({ name: 'linter', skills: [lint.handle(() => Promise.reject(new Rejected()))] }),
    );

    const error = await user.call(lint, 'a.ts').catch((thrown: unknown) => thrown);
    expect(error instanceof Rejected && summary(error.report)).toBe('250000 e');
  }));

test('real nodes deliver a burst of large inputs to a worker that takes one at a time', async () => {
  const mesh = await nodesInProcess({ blobBytesMax: 2 ** 26 }).startSome(2);
  onTestFinished(() => mesh.stop());
  const [caller] = await startAgents([defineAgent({ name: 'caller' }), createMeasurer('measurer', 0, 1)], {
    async connect(name) {
      const { agentUrl: url, agentToken: token } = mesh.nodes[name === 'caller' ? 0 : 1]!;
      return { nodes: [{ url, token }], key: await createAgentKey() };
    },
  }).then((agents) => {
    onTestFinished(async () => void (await Promise.all(agents.map((agent) => agent.stop()))));
    return agents;
  });
  await expect.poll(() => caller!.call(measure, 'a').catch(String)).toBe('1 a');

  const inputs = Array.from({ length: 40 }, (_, at) => large('a') + 'b'.repeat(at));
  const results = await Promise.all(
    inputs.map((text) => caller!.call(measure, text, { timeoutMs: 200_000 })),
  );
  expect(results).toEqual(inputs.map(summary));
});

test('an absent agent gets its mail and its skills back after many others have come and gone', () =>
  testMesh({ nodes: 2 }, async ({ user, startOn, addresses }) => {
    const [first] = await startOn(1, createMeasurer('measurer'));
    await first.stop();
    const mail = user.call(measure, 'mail', { to: first, durable: true, timeoutMs: 300_000 });

    for (let at = 0; at < 20; at += 1) {
      const capabilities = Array.from({ length: 60 }, (_, skill) => ({ text: `Does chore ${skill}` }));
      const key = await createAgentKey();
      (await connectAgent({ nodes: addresses.slice(1), name: `guest-${at}`, key, capabilities })).close();
    }

    await startOn(1, createMeasurer('measurer'));
    expect([await mail, await user.call(measure, 'call')]).toEqual(['4 m', '4 c']);
  }));

test('mail reaches an absent agent by its name', () =>
  testMesh({ nodes: 2 }, async ({ user, startOn, sleep }) => {
    const [first] = await startOn(1, createMeasurer('measurer'));
    await user.call(measure, 'known');
    await first.stop();
    await sleep(10_000);

    const mail = user.call(measure, 'mail', { to: 'measurer', durable: true, timeoutMs: 300_000 });
    await sleep(60_000);
    await startOn(1, createMeasurer('measurer'));
    expect(await mail).toBe('4 m');
  }));

test('a skill is found by meaning a day after another agent with the same skill has left', () =>
  testMesh({ nodes: 1, timeLimitMs: 30 * 60 * minuteMs }, async ({ user, start, sleep }) => {
    const [leaving] = await start(createMeasurer('leaving'), createMeasurer('staying'));
    await leaving.stop();
    await sleep(25 * 60 * minuteMs);
    expect((await user.find('measure a text')).map(({ name }) => name)).toEqual(['staying']);
  }));

test('a skill that a new version has dropped stays away after its machine has slept for a day', () =>
  testMesh({ nodes: 1, timeLimitMs: 30 * 60 * minuteMs }, async ({ user, start, freeze, thaw, sleep }) => {
    const [first] = await start(createMeasurer('worker'));
    await first.stop();
    await start(defineAgent({ name: 'worker', skills: [print.handle(() => 'printed')] }));

    await freeze(0);
    await sleep(25 * 60 * minuteMs);
    await thaw(0);
    await sleep(minuteMs);
    const found = await user.find(measure.description).catch(() => []);
    expect(found.map(({ skill }) => skill)).not.toContain(measure.description);
  }));

test('a timeout signal that only the request holds still ends a coalition and a stream', () =>
  testMesh(async ({ user, start, sleep }) => {
    const slow = pages.handle(async function* (_, self) {
      yield 'first';
      await self.sleep(40_000);
    });
    await start(createMeasurer('measurer', 40_000), defineAgent({ name: 'book', skills: [slow] }));

    const parts = { one: measure.with('a') };
    const ends = Promise.allSettled([
      user.formCoalition({ goal: 'Measure', parts, signal: AbortSignal.timeout(10_000) }),
      Array.fromAsync(user.stream(pages, 'all', { signal: AbortSignal.timeout(10_000) })),
    ]);
    await sleep(5_000);
    collectGarbage();
    expect((await ends).map(({ status }) => status)).toEqual(['rejected', 'rejected']);
  }));

test('a shared signal still cancels a stream after another stream has ended', () =>
  testMesh(async ({ user, start, sleep }) => {
    const handler = pages.handle(async function* (ms, self) {
      await self.sleep(Number(ms));
      yield 'page';
    });
    await start(defineAgent({ name: 'book', skills: [handler] }));

    const shared = new AbortController();
    const read = (ms: string) => Array.fromAsync(user.stream(pages, ms, { signal: shared.signal }));
    const ends = Promise.allSettled([read('10'), read('40000')]);
    await sleep(5_000);
    shared.abort();
    expect((await ends).map(({ status }) => status)).toEqual(['fulfilled', 'rejected']);
  }));

test('a generator in a skill that is no stream fails, although its output has no required field', () =>
  testMesh({ nodes: 1 }, async ({ user, start }) => {
    const output = z.object({ note: z.string().optional() });
    const note = defineSkill({ name: 'note', description: 'Takes a note', output });
    function* takeNotes() {
      yield { note: 'lost' };
    }
    const handler = note.handle(() => takeNotes() as never);
    await start(defineAgent({ name: 'clerk', skills: [handler] }));
    await expect(user.call(note, 'a')).rejects.toMatchObject({ facts: { outcome: 'failed' } });
  }));

test('by mail, an error’s data keeps its dates, bytes and long integers', () =>
  testMesh(async ({ user, startOn }) => {
    const data = { at: new Date(5), bytes: Uint8Array.of(1, 2), count: 2n ** 60n };
    const handler = print.handle(() => Promise.reject(Object.assign(new Error('jammed'), { data })));
    await startOn(1, defineAgent({ name: 'printer', skills: [handler] }));
    await expect(user.call(print, 'a', { durable: true })).rejects.toMatchObject({ facts: { data } });
  }));
