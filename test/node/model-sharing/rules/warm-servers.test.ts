/** When a call may make an Ollama server load its model. */
import { describe, expect, test } from 'vitest';
import type { CallHealth } from '../../../../node/model-sharing/call-health.ts';
import type { ServerMemory } from '../../../../node/model-sharing/loaded-models.ts';
import { createServerStates, keyOf } from '../../../../node/model-sharing/server-states.ts';
import type { Tunnels } from '../../../../node/model-sharing/tunnel.ts';
import { createWarmServers, isWorthLoading } from '../../../../node/model-sharing/warm-servers.ts';
import { observe, pass, useFakeTime } from '../../../harness/fake-time.ts';
import { partial } from '../../../harness/partial.ts';
import { toServer } from './fake-pool.ts';

useFakeTime();

const loadMs = 4_000;
const loaded = { loaded: ['m'], idleMs: 1, loadMs };
const unused = { loaded: [], idleMs: 60_000, loadMs };
const inUse = (...models: string[]) => ({ loaded: models, idleMs: 0, loadMs });

/** Each server has a node of its own name. One without a memory is no Ollama. */
async function open(memories: Record<string, ServerMemory | undefined>, hosted = '') {
  const reasons: Record<string, string> = {};
  const reports = { asked: '', delay: Promise.resolve() };
  const servers = Object.keys(memories).map((name) => toServer(name, { isHosted: hosted.includes(name) }));

  async function* report(node: string) {
    reports.asked += node;
    const text = JSON.stringify({ [node]: memories[node] });
    await reports.delay;
    yield Buffer.from(text);
  }

  const connect = async (node: string) => ({ request: () => report(node) });
  const states = createServerStates(
    partial<CallHealth>({ reasonOf: (_: string, key: string) => reasons[key] }),
  );
  const warm = createWarmServers(partial<Tunnels>({ connect }), states);
  await warm.refresh(servers);

  const at = (name: string) => servers.find((server) => keyOf(server) === name)!;
  return {
    warm,
    servers,
    reasons,
    reports,
    at,
    list: (ownMs = 0) => warm.narrow(servers, ownMs).map(keyOf).join(''),
    setCalls: (name: string, ownCalls: number, slots = 1) =>
      Object.assign(states.stateOf(at(name)), { ownCalls, slots }),
  };
}

test.each([
  [60_000, 4_000, 0, true],
  [60_000, 3_999, 9_000, false],
  [59_999, 9_000, 7_999, false],
  [4_000, 0, 8_000, true],
  [3_999, 9_000, 9_000, false],
])(
  'after %i idle ms, a load pays for waits of %i ms in all and %i ms of one call: %s',
  (idleMs, allMs, ownMs, pays) => {
    expect(isWorthLoading({ ...unused, idleMs }, { allMs, ownMs })).toBe(pays);
  },
);

describe('a server without the model', () => {
  test('loads it once the waiting calls together have waited as long as that takes', async () => {
    const { list, setCalls } = await open({ a: loaded, b: loaded, c: unused });
    setCalls('a', 3, 4);
    setCalls('b', 2);
    expect(list()).toBe('ab');

    // Three calls wait at the servers, and this one is the fourth.
    await pass(999);
    expect(list()).toBe('ab');
    await pass(1);
    expect(list()).toBe('abc');
  });

  test('does not load it while another is free, which also ends the waits so far', async () => {
    const { list, setCalls } = await open({ a: loaded, b: loaded, c: unused });
    for (const calls of [1, 0, 1]) {
      setCalls('a', 9);
      setCalls('b', calls);
      expect(list()).toBe('ab');
      await pass(60_000);
    }
  });

  test('does not load it while it has a call', async () => {
    const { list, setCalls } = await open({ a: loaded, b: { ...unused, idleMs: loadMs } });
    expect(list(2 * loadMs)).toBe('ab');
    setCalls('b', 1);
    expect(list(2 * loadMs)).toBe('a');
  });

  test('loads it at once if only a hosted server has it, and not if a server of another kind has', async () => {
    expect((await open({ a: undefined, b: unused }, 'a')).list()).toBe('ab');
    expect((await open({ a: undefined, b: unused })).list()).toBe('a');
  });

  test.each<[string, number | undefined, string]>([
    ['slow', 6_999, 'a'],
    ['slow', 7_000, 'ab'],
    ['slow', undefined, 'ab'],
    ['failing', 0, 'ab'],
  ])('beside a %s one that stalled for %s ms a second ago leaves "%s"', async (reason, stalledMs, listed) => {
    const { list, reasons } = await open({ a: { ...loaded, stalledMs }, b: unused });
    reasons.a = reason;
    await pass(1_000);
    expect(list()).toBe(listed);
  });
});

describe('if no server has the model', () => {
  test.each<[string, Record<string, ServerMemory>, string]>([
    ['the last copy of a model in use is spared', { a: inUse('x', 'y'), b: inUse('y'), c: inUse('y') }, 'bc'],
    ['an unused last copy is not', { a: { ...unused, loaded: ['x'] }, b: inUse('y'), c: inUse('y') }, 'abc'],
    ['one of the last copies must go', { a: inUse('x'), b: inUse('y') }, 'ab'],
  ])('%s', async (_, memories, listed) => {
    expect((await open(memories)).list()).toBe(listed);
  });

  test('only a working server that can load spares a last copy', async () => {
    const { list, reasons } = await open({ a: inUse('x'), b: unused, c: undefined }, 'c');
    expect(list()).toBe('bc');
    reasons.b = 'failing';
    expect(list()).toBe('abc');
  });

  test('a call stays in the queue of a server that must load', async () => {
    const { warm, servers, at } = await open({ a: unused, b: unused });
    expect(warm.hasSwapped(at('a'), servers)).toBe(false);
  });
});

describe('a load that this node has caused', () => {
  test('counts until a report from a second later denies it', async () => {
    const { warm, servers, at, list } = await open({ a: unused, b: unused });
    await pass(1);
    warm.noteAsked(at('a'));
    await pass(1_000);
    await warm.refresh(servers);
    expect(list()).toBe('a');

    await pass(1_001);
    await warm.refresh(servers);
    expect(list()).toBe('ab');
  });

  test('makes its server the last choice for another model', async () => {
    const { warm, at } = await open({ a: unused, b: unused, c: loaded });
    warm.noteAsked({ ...at('a'), model: { name: 'other' } });
    await pass(500);
    expect([...'abc'].map((name) => warm.rankOf(at(name)))).toEqual([500, 60_000, Number.MAX_SAFE_INTEGER]);
  });

  test('excuses a late reply for twice its time', async () => {
    const { warm, servers } = await open({ a: unused, b: loaded, c: undefined });
    for (const server of servers) warm.noteAsked(server);
    await pass(2 * loadMs - 1);
    expect(servers.map(warm.isLoading)).toEqual([true, false, false]);
    await pass(1);
    expect(servers.map(warm.isLoading)).toEqual([false, false, false]);
  });
});

describe('a report', () => {
  test('is needed only for a choice, and only of a local server', async () => {
    expect((await open({ a: loaded })).reports.asked).toBe('');
    expect((await open({ a: loaded, b: undefined }, 'b')).reports.asked).toBe('a');
  });

  test.each([
    [1_000, ''],
    [1_001, 'a'],
    [60_000, 'a'],
    [60_001, 'ab'],
  ])('of %i ms ago is renewed at the nodes "%s", of which a has Ollama', async (ageMs, renewed) => {
    const { warm, servers, reports } = await open({ a: loaded, b: undefined });
    await pass(ageMs);
    await warm.refresh(servers);
    await pass();
    expect(reports.asked).toBe(`ab${renewed}`);
  });

  test.each([
    ['is renewed and awaited for a new server', [toServer('new', { node: 'a' })], 0, true],
    ['of a node without Ollama is not awaited', [], 60_001, false],
  ])('%s', async (_, added, ageMs, isAwaited) => {
    const { warm, servers, reports } = await open({ a: undefined, b: undefined });
    reports.delay = new Promise(() => undefined);
    await pass(ageMs);
    const refreshed = observe(warm.refresh([...servers, ...added]).then(() => true));
    await pass();
    expect(refreshed.value === undefined).toBe(isAwaited);
  });

  test('that arrives after a newer one is ignored', async () => {
    const memories = { a: loaded, b: unused as ServerMemory };
    const { warm, servers, reports, list } = await open(memories);
    const late = Promise.withResolvers<void>();
    reports.delay = late.promise;
    await pass(2_000);
    void warm.refresh(servers);
    await pass(2_000);

    reports.delay = Promise.resolve();
    memories.b = loaded;
    await warm.refresh(servers);
    late.resolve();
    await pass();
    expect(list()).toBe('ab');
  });
});
