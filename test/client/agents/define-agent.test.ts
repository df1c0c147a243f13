/** Defined agents in the test mesh: types, mistakes, faults, and agents that use the earlier functions. */
import { readFile } from 'node:fs/promises';
import { setTimeout as pause } from 'node:timers/promises';
import { type TestMesh, testMesh } from 'ampmesh/testing';
import { describe, expect, test } from 'vitest';
import { z } from 'zod';
import {
  type AgentDefinition,
  ask,
  callTool,
  composeAnswer,
  connectAgent,
  defineAgent,
  defineSkill,
  defineTopic,
  formCoalition,
  requestTask,
  searchTools,
  serveWork,
} from '../../../client.ts';

const input = z.object({ text: z.string(), isStrict: z.boolean().optional() });
const count = defineSkill({
  name: 'count',
  description: 'Counts the words of a text',
  input,
  output: z.object({ words: z.number() }),
});
const shout = defineSkill({
  name: 'shout',
  description: 'Converts a sentence to capital letters',
  readOnly: true,
});
const counts = count.handle(({ text }) => ({ words: text.split(' ').length }));
const shouts = shout.handle((text) => text.toUpperCase());
const clerk = defineAgent({ name: 'clerk', skills: [counts, shouts] });
const voter = (name: string, choice: string | undefined) => defineAgent({ name, onBallot: () => choice });
const question = { question: 'Ship?', options: ['yes', 'no'] } as const;
const failure = (code: string, text: string) => ({ code, message: expect.stringContaining(text) });

test('five agents on three nodes form a coalition and hold a BFT vote while a node is killed, and the seed repeats it', async () => {
  const run = (seed: number) =>
    testMesh({ nodes: 3, seed }, async (mesh) => {
      const slowly = shout.handle((text, self) => self.sleep(1_000).then(() => text.toUpperCase()));
      const agents = await mesh.start(
        defineAgent({ name: 'counter', skills: [counts], onBallot: () => 'yes' }),
        defineAgent({ name: 'shouter', skills: [slowly], onBallot: () => 'no' }),
        ...['c', 'd', 'e'].map((name) => voter(name, name === 'c' ? 'yes' : 'no')),
      );
      const parts = { size: count.with({ text: 'a b' }), loud: shout.with('a b') };
      const forming = mesh.user.formCoalition({ goal: 'Prepare the text', parts });
      await mesh.sleep(500);
      await mesh.kill(1);
      expect(await forming).toEqual({
        results: { size: { words: 2 }, loud: 'A B' },
        workers: { size: 'counter', loud: 'shouter' },
      });
      const { outcome, missing, certificate } = await mesh.user.decide({
        ...question,
        voters: agents,
        rule: 'byzantine',
      });
      expect([outcome, missing]).toEqual(['no', []]);
      return JSON.stringify([mesh.timeline, certificate]);
    });
  const [first, again, other] = await Promise.all([run(1), run(1), run(2)]);
  expect(again).toBe(first);
  expect(other).not.toBe(first);
});

test('a wrong field fails to compile, is refused before it is sent, and is refused on the wire', () =>
  testMesh(async ({ user, start }) => {
    const [{ did }] = await start(clerk);
    // @ts-expect-error
    await expect(user.call(count, { text: 3 })).rejects.toMatchObject(failure('AMP-1005', 'text: '));
    // @ts-expect-error
    await expect(user.call(count, { text: 'a', isStrikt: true })).rejects.toThrow('Did you mean "isStrict"?');
    const sent = requestTask(user.agent, did, { txet: 'a' }, { skill: 'count' });
    await expect(sent).rejects.toMatchObject(failure('AMP-1407', 'txet: unknown field'));
    // @ts-expect-error
    const wrong = count.handle(() => ({ words: 'two' }));
    await start(defineAgent({ name: 'sloppy', skills: [wrong] }));
    await expect(user.call(count, { text: 'a' }, { to: 'sloppy' })).rejects.toThrow(/sloppy.*output.*words/);
    const [found] = await user.agent.discover(count.description);
    expect(found!.hits[0]!.record).toMatchObject({
      input: { required: ['text'] },
      output: { required: ['words'] },
    });
  }));

test('a skill is a tool, answers `ask` if it takes text, and serves callers that name no skill', () =>
  testMesh(async ({ user: { agent }, startOn }) => {
    const [{ did }] = await startOn(1, clerk);
    const [tool] = await searchTools(agent, 'count the words');
    expect(tool).toMatchObject({ id: 'clerk/count', inputSchema: { required: ['text'] } });
    expect((await callTool(agent, 'clerk/count', { text: 'a b' })).structuredContent).toEqual({ words: 2 });
    expect(await callTool(agent, 'clerk/count', { text: 1 })).toMatchObject({ isError: true });
    expect((await callTool(agent, 'clerk/shout', { text: 'a' })).content).toEqual([
      { type: 'text', text: 'A' },
    ]);
    expect((await requestTask(agent, did, { text: 'a b c' })).content).toEqual({ words: 3 });
    expect(composeAnswer(await ask(agent, { query: 'Convert to capital letters: tea' })).text).toContain(
      'TEA',
    );
    const skills = [{ skill: 'count words', content: { text: 'a' } }];
    const { results } = await (await formCoalition(agent, { goal: 'Count', skills })).ended;
    expect(results.get('count words')?.content).toEqual({ words: 1 });
  }));

test('a defined agent finds and calls a worker that uses `serveWork`', () =>
  testMesh(async ({ user, addresses }) => {
    const old = await connectAgent({
      nodes: addresses.slice(2),
      name: 'old',
      capabilities: [{ text: 'Tunes pianos' }],
    });
    serveWork(old, { work: ({ content }) => `tuned ${content}` });
    expect(await user.call('piano tuning', 'a Steinway')).toBe('tuned a Steinway');
  }));

describe('a mistake is an error', () => {
  test.each<[string, () => unknown]>([
    ['Did you mean "onBallot"?', () => defineAgent({ name: 'a', onBalot: () => 'yes' } as never)],
    ['expected skill.handle(function)', () => defineAgent({ name: 'a', skills: [count] } as never)],
    ["expected { 'prefix/': handler }", () => defineAgent({ name: 'a', onTrace: () => 1 } as never)],
    ['not a wildcard', () => defineAgent({ name: 'a', onTrace: { 'dry/*': () => 1 } })],
    ['two skills named count', () => defineAgent({ name: 'a', skills: [counts, counts] })],
    ['Did you mean "input"?', () => defineSkill({ name: 'a', description: 'b', inputs: input } as never)],
    ['must describe an object', () => defineSkill({ name: 'a', description: 'b', output: z.number() })],
    ['cannot travel as JSON', () => defineTopic('a', z.object({ at: z.date() }))],
  ])('when it is defined: %s', (message, define) => expect(define).toThrow(message));

  test('when it is called', () =>
    testMesh(async ({ user, start, kill }) => {
      await start(clerk, voter('ada', 'yes'));
      const missing = defineSkill({ name: 'count_words', description: count.description });
      const calls: Record<string, () => Promise<unknown>> = {
        'The nearest: clerk (count)': () => user.call(missing, 'a'),
        'ada has no skill count': () => user.call(count, { text: 'a' }, { to: 'ada' }),
        'Did you mean "clerk"?': () => user.call(shout, 'a', { to: 'clark' }),
        'Did you mean "timeoutMs"?': () => user.call(shout, 'a', { timeout: 1 } as never),
        'Only 1 of 2 agents': () => user.find('counts words', { count: 2 }),
        'clerk does not vote': () => user.decide({ ...question, voters: ['ada', 'clerk'] }),
        'skill.with(input)': () => user.formCoalition({ goal: 'a', parts: { one: count } } as never),
        '`status`': () => user.graph.query({ status: 'verified' } as never),
        'Did you mean "halfLifeMs"?': () => user.traces.deposit('a', { halfLife: 1 } as never),
        '`halfLifeMs`': () => user.traces.deposit('a', { halfLifeMs: 60 }),
        'not a wildcard': () => user.traces.sense('dry/*'),
        'its own claim': async () => user.graph.attest(await user.graph.claim('a'), 'support'),
        'the option `llm`': () => user.llm('Hello'),
        'would leave the test mesh': async () => fetch('http://example.invalid/'),
        'numbers 0 to 2': async () => kill(3),
      };
      for (const [message, call] of Object.entries(calls)) await expect(call()).rejects.toThrow(message);
    }));

  const fails = () => Promise.reject(new Error('broken'));
  test.each<[string, Omit<AgentDefinition, 'name'>, (mesh: TestMesh) => Promise<unknown>]>([
    [
      'but must return one of',
      { onBallot: () => 'Yes' },
      ({ user }) => user.decide({ ...question, voters: ['a'] }),
    ],
    [
      'number from 0 to 1',
      { skills: [shouts], onBid: () => 80 },
      ({ user }) => user.formCoalition({ goal: 'a', parts: { a: shout.with('a') } }),
    ],
    ['`confidence`', { onBroadcast: () => ({ offer: 'a' }) as never }, ({ user }) => user.broadcast('Help')],
    [
      '"support", "dispute" or nothing',
      { onClaim: () => 'supports' },
      ({ user, sleep }) => user.graph.claim('a').then(() => sleep(1_000)),
    ],
    ['without awaiting `mesh.until`', {}, async ({ until }) => void until(() => false)],
    ['No agent has the skill', { onStart: (self) => void self.call(shout, 'a') }, async () => undefined],
    ['No agent matches', { onStart: (self) => self.find('tunes pianos') }, async () => undefined],
    ['broken', { onClaim: fails }, ({ user, sleep }) => user.graph.claim('a').then(() => sleep(1_000))],
  ])('that fails the test when a handler makes it: %s', async (message, handlers, play) => {
    const run = testMesh({ nodes: 1 }, (mesh) =>
      mesh.start(defineAgent({ name: 'a', ...handlers })).then(() => play(mesh)),
    );
    await expect(run).rejects.toThrow(message);
  });
});

test('a stance that `onClaim` returns is an attestation, and searches return only what was asked for', () =>
  testMesh(async ({ user, start, until }) => {
    const checker = (name: string) =>
      defineAgent({ name, description: 'Checks claims', onClaim: () => 'support' });
    await start(...['a', 'b', 'c'].map(checker));
    await user.graph.claim('The north field is dry');
    await until(() => user.graph.query({ status: 'fact' }));
    expect(await user.graph.query({ text: 'dry north' })).toHaveLength(1);
    expect(await user.graph.query({ text: 'quantum chess' })).toEqual([]);
    expect(await user.find('checks claims', { count: 2 })).toHaveLength(2);
  }));

test('support that cannot make a fact on a single node gives one hint', () =>
  testMesh(async ({ user, startOn, sleep, timeline }) => {
    await startOn(0, ...['a', 'b'].map((name) => defineAgent({ name, onClaim: () => 'support' })));
    await user.graph.claim('The north field is dry');
    await sleep(5_000);
    expect(timeline.filter((line) => line.includes('--independence model'))).toHaveLength(1);
  }));

test('equal bidders share the parts of a coalition, also after some have a record', () =>
  testMesh(async ({ user, start }) => {
    await start(...['a', 'b', 'c'].map((name) => defineAgent({ name, skills: [shouts] })));
    for (const keys of ['x', 'xyz', 'xyz']) {
      const parts = Object.fromEntries([...keys].map((key) => [key, shout.with(key)]));
      const { workers } = await user.formCoalition({ goal: 'Shout', parts });
      expect(new Set(Object.values(workers)).size).toBe(keys.length);
    }
    const named = user.formCoalition({ goal: 'Shout', parts: { a: shout.with('a') } });
    await expect(named).rejects.toThrow('any bidder');
  }));

test('a new value replaces the author’s earlier fact, and a subtracted trace is gone', () =>
  testMesh({ nodes: 1 }, async ({ user: { graph, traces }, start, sleep }) => {
    await start(...['a', 'b'].map((name) => defineAgent({ name, onClaim: () => 'support' })));
    for (const value of [1, -1]) {
      const claim = () => graph.claim('The level', { subject: 'tank', predicate: 'level', value });
      expect(await claim()).toBe(await claim());
      await traces.deposit('dry/north', { amount: value });
      await sleep(1_000);
      expect(await graph.query()).toMatchObject([{ value, status: 'fact' }]);
    }
    expect(await traces.sense('dry/')).toEqual([]);
  }));

test('a test fails if its last trace breaks a handler, or if it does not await a fault', async () => {
  const broken = defineAgent({ name: 'a', onTrace: { 'x/': () => Promise.reject(new Error('broken')) } });
  await expect(
    testMesh(({ user, start }) => start(broken).then(() => user.traces.deposit('x/1'))),
  ).rejects.toThrow('broken');
  await expect(testMesh(async ({ kill }) => void kill(1))).rejects.toThrow('mesh.kill');
});

test('an unfinished `onStart` and an overdrawn trace cause warnings, and `until` waits for an empty set', async () => {
  const timeline = await testMesh(async ({ user: { traces }, start, until, timeline }) => {
    await start(defineAgent({ name: 'slow', onStart: (self) => self.sleep(300_000) }));
    for (const amount of [1, -10]) await traces.deposit('x/1', { amount });
    await expect(until(() => new Set(), 500)).rejects.toThrow('did not hold');
    return timeline;
  });
  expect(timeline.filter((line) => line.includes('warning:'))).toEqual([
    expect.stringContaining('cancels later deposits'),
    expect.stringContaining('slow was stopped before its `onStart` had ended'),
  ]);
});

test('a coalition gives a failed part to another bidder, and otherwise throws with the reason', () =>
  testMesh(async ({ user, start }) => {
    const broken = shout.handle(() => Promise.reject(new Error('out of ink')));
    await start(defineAgent({ name: 'broken', skills: [broken], onBid: () => 1 }));
    const form = () => user.formCoalition({ goal: 'Shout', parts: { loud: shout.with('a') } });
    const startMs = Date.now();
    await expect(form()).rejects.toThrow(/did not finish loud.*out of ink/);
    expect(Date.now() - startMs).toBeLessThan(10_000);
    await start(clerk);
    expect((await form()).workers).toEqual({ loud: 'clerk' });
  }));

test('voters behind a split are missing, and a claim made meanwhile reaches them once after it heals', () =>
  testMesh(async (mesh) => {
    const watcher = defineAgent({
      name: 'c',
      onBallot: () => 'no',
      onClaim: ({ text }, self) => self.log(text),
    });
    const voters = await mesh.start(voter('a', 'yes'), voter('b', 'yes'), watcher);
    await mesh.split([0, 1], [2]);
    await mesh.user.graph.claim('The link is down');
    const decided = await mesh.user.decide({ ...question, voters });
    expect(decided).toMatchObject({ outcome: 'yes', ballots: { a: ['yes'], b: ['yes'] }, missing: ['c'] });
    expect((await mesh.user.decide({ ...question, voters, rule: 'unanimity' })).outcome).toBe('undecided');
    expect(mesh.logs).toEqual([]);
    await mesh.heal();
    await mesh.until(() => mesh.logs);
    await mesh.kill(2);
    await mesh.restart(2);
    expect(mesh.logs).toEqual(['c: The link is down']);
  }));

test('a typed topic refuses a wrong message, and a stopping agent finishes its work', () =>
  testMesh({ llm: ({ prompt }) => `Echo: ${prompt}` }, async (mesh) => {
    const news = defineTopic('news', z.object({ title: z.string() }));
    const [writer] = await mesh.startOn(
      1,
      defineAgent({
        name: 'writer',
        topics: [news.handle(({ title }, self) => self.log(title))],
        skills: [shout.handle((text, self) => self.sleep(5_000).then(() => self.llm(text)))],
        onStop: (self) => self.log('bye'),
      }),
    );
    // @ts-expect-error
    await expect(mesh.user.publish(news, { titel: 'Rain' })).rejects.toThrow('titel');
    await mesh.user.publish(news, { title: 'Rain' });
    const answer = mesh.user.call(shout, 'a');
    await mesh.sleep(1_000);
    await writer.stop();
    expect([await answer, mesh.logs]).toEqual(['Echo: a', ['writer: Rain', 'writer: bye']]);
  }));

test('virtual time covers all timers, waits for files, has a limit, and stays inside the test', async () => {
  const { setTimeout: real } = globalThis;
  const running = testMesh({ nodes: 1 }, async () => {
    const startMs = Date.now();
    await readFile(import.meta.filename);
    await pause(100_000);
    const now = new Date();
    return now.getTime() - startMs;
  });
  expect(globalThis.setTimeout).toBe(real);
  // Vitest does this whenever it reports progress.
  globalThis.setTimeout = real;
  expect(await running).toBe(100_000);
  await expect(
    testMesh({ nodes: 1, timeLimitMs: 9_000 }, () => new Promise(() => undefined)),
  ).rejects.toMatchObject({ code: 'AMP-1505' });
});
