/** The choice of a server, as `node/model-sharing/README.md` describes it. */
import { afterEach, describe, expect, test, vi } from 'vitest';
import type { RoutedCall } from '../../../../node/model-sharing/router.ts';
import { pass, useFakeTime } from '../../../harness/fake-time.ts';
import { credential, FakePool, toServer } from './fake-pool.ts';
import { responses, storedAnswer, toChat, toRequest } from './requests.ts';

useFakeTime();
afterEach(() => void vi.restoreAllMocks());

describe('a call', () => {
  test('goes to the server with the fewest calls for each slot', async () => {
    const pool = new FakePool('a', toServer('b', { slots: 3 }));
    for (let count = 0; count < 5; count++) await pool.send();
    expect(pool.asked).toBe('abbba');
  });

  test('counts the calls of other nodes for ten seconds', async () => {
    const pool = new FakePool('a', 'b');
    await pool.send();
    await pool.at('a').grant(2);
    await pool.at('a').answer();

    await pass(9_999);
    await pool.send();
    await pool.at('b').answer();
    await pass(1);
    await pool.send();
    expect(pool.asked).toBe('aba');
  });

  test('that has ended no longer counts as load', async () => {
    const pool = new FakePool('a', 'b');
    await pool.serveAt('a');
    await pool.send();
    expect(pool.asked).toBe('a');
  });

  test('counts the slots that a server has last stated', async () => {
    const pool = new FakePool('a', 'b');
    await pool.occupy('a');
    await pool.send();
    await pool.at('b').grant(1, 4);
    await pool.send();
    expect(pool.asked).toBe('bb');
  });

  test('that must wait queues at the next servers too, and takes the first free slot', async () => {
    const pool = new FakePool('a', 'b', 'c');
    const onRunning = vi.fn();
    const request = toChat(['Hello']);
    const call = await pool.send({ request, caller: { onRunning } });
    await pool.at('a').queue();
    await pool.at('b').queue();
    expect(pool.open).toBe('abc');

    await pool.at('b').grant();
    await pool.at('a').grant();
    await pass(5_000);
    expect(pool.open).toBe('b');
    expect(pool.streams.map(({ prompt }) => prompt)).toEqual([undefined, request.body, undefined]);
    expect(onRunning.mock.calls).toEqual([[true]]);

    await pool.at('b').answer();
    expect(call.value).toMatchObject({ status: 200, machine: 'b', server: { name: 'm', isHosted: false } });
    expect(call.value).not.toHaveProperty('hasLostTry');
  });

  test('waits one second for a silent server alone', async () => {
    const pool = new FakePool('a', 'b');
    await pool.send();
    await pass(999);
    expect(pool.open).toBe('a');
    await pass(1);
    expect(pool.open).toBe('ab');
  });

  test('that waits finds a new server', async () => {
    const pool = new FakePool('a');
    const call = await pool.send();
    await pool.at('a').queue();
    await pass(3_000);

    pool.servers = [...pool.servers, toServer('b')];
    await pass(1_000);
    expect([pool.open, call.value]).toEqual(['ab', undefined]);
  });

  test.each([
    [8, 8],
    [20, 3],
  ])('queues at once, among %i busy servers, at %i, and later at eight', async (count, firstCount) => {
    let drawCount = 0;
    vi.spyOn(Math, 'random').mockImplementation(() => ((drawCount++ % count) + 0.5) / count);
    const pool = new FakePool(...'abcdefghijklmnopqrst'.slice(0, count));
    await pool.send();

    for (const stream of pool.streams) await stream.queue();
    expect(pool.open).toHaveLength(firstCount);
    await pass(20_000);
    expect(pool.open).toHaveLength(8);
  });

  test('compares only a few servers of a large pool, unless those rest or one has failed', async () => {
    vi.spyOn(Math, 'random').mockReturnValue(0.99);
    const pool = new FakePool(...'abcdefghi');
    await pool.send();
    await pool.at('i').answer(500);
    expect(pool.asked).toBe('ia');

    pool.reasons.i = 'failing';
    await pool.send();
    expect(pool.asked).toBe('iab');
  });

  test('goes to a slow server only if the others are full', async () => {
    const pool = new FakePool('a', 'b');
    pool.reasons.a = 'slow';
    await pool.occupy('b');
    await pool.send();
    await pool.at('b').queue();
    expect(pool.asked).toBe('ba');
  });

  test.each([
    ['a', 'b'],
    ['ab', 'ab'],
  ])('with the failing servers "%s" waits at "%s"', async (failing, open) => {
    const pool = new FakePool('a', 'b');
    for (const server of failing) pool.reasons[server] = 'failing';
    await pool.send();
    await pass(3_000);
    expect(pool.open).toBe(open);
  });

  test.each([
    ['a', 'b'],
    ['ab', 'a'],
  ])('that gets a slot at a, while "%s" are failing, stays at %s', async (failing, open) => {
    const pool = new FakePool('a', 'b', 'c');
    await pool.send();
    await pool.at('a').queue();

    for (const server of failing) pool.reasons[server] = 'failing';
    await pool.at('a').grant();
    expect(pool.open).toBe(open);
  });

  test('states its caller to the serving node', async () => {
    const pool = new FakePool(toServer('a', { isHosted: true }));
    const caller = { agent: 'ada', grant: { tokens: 9 }, isRead: true };
    await pool.send({ caller });
    expect(pool.at().head).toMatchObject({ ...caller, credential, model: 'm', isHosted: true });
  });

  test.each([
    [false, undefined, false],
    [true, undefined, true],
    [false, 'flex', true],
  ])('with isBackground %s and the tier %s runs in the background: %s', async (isBackground, tier, is) => {
    const pool = new FakePool('a');
    await pool.send({ request: toChat(['Hello'], { service_tier: tier }), caller: { isBackground } });
    expect(pool.at().head.isBackground).toBe(is);
  });
});

describe('a conversation', () => {
  const next = { request: toChat(['Hello', 'Hi', 'More']) };

  test('returns to its server, although that is busier', async () => {
    const pool = new FakePool('a', 'b', 'c');
    await pool.serveAt('b');
    await pool.occupy('b');
    await pool.send(next);
    expect(pool.asked).toBe('b');
  });

  test('returns to its server in a large pool', async () => {
    vi.spyOn(Math, 'random').mockReturnValue(0);
    const pool = new FakePool(...'abcdefghi');
    await pool.serveAt('e');
    await pool.send(next);
    expect(pool.asked).toBe('e');
  });

  test.each<[string, number, Partial<RoutedCall>, string]>([
    ['within five minutes', 299_999, {}, 'b'],
    ['after five minutes', 300_000, {}, 'a'],
    ['of another model', 0, { model: 'other' }, 'a'],
  ])('%s has a warm cache or none', async (_, idleMs, call, server) => {
    const pool = new FakePool('a', 'b');
    await pool.serveAt('b');
    await pass(idleMs);
    await pool.send({ ...next, ...call });
    expect(pool.asked).toBe(server);
  });

  test.each([
    [32_000, 2_000],
    [800_000, 30_000],
  ])('of %i bytes waits %i ms for its busy server alone', async (bytes, waitMs) => {
    const pool = new FakePool('a', 'b');
    const first = '.'.repeat(bytes - toChat(['']).body.length);
    await pool.serveAt('b', { request: toChat([first]) });
    await pool.send({ request: toChat([first, 'Hi', 'More'.repeat(1_000)]) });
    await pool.at('b').queue();

    await pass(waitMs - 1);
    expect(pool.open).toBe('b');
    await pass(1);
    expect(pool.open).toBe('ba');
  });

  test('that has left a queue stays with its new server', async () => {
    const pool = new FakePool('a', 'b');
    await pool.serveAt('a');
    await pool.send(next);
    await pass(1_000);
    await pool.at('b').answer();

    await pool.send({ request: toChat(['Hello', 'Hi', 'More', 'Hi', 'Again']) });
    expect(pool.open).toBe('b');
  });

  test('that has left a failing server returns to it', async () => {
    const pool = new FakePool('a', 'b', 'c');
    await pool.serveAt('b');
    await pool.send(next);
    await pool.at('b').answer(500);
    await pool.at('a').answer();

    await pool.send({ request: toChat(['Hello', 'Hi', 'More', 'Hi', 'Again']) });
    expect(pool.open).toBe('b');
  });

  test('shares a server with the calls that have its cache key', async () => {
    const pool = new FakePool('a', 'b');
    await pool.serveAt('b', { request: toChat(['Hello'], { prompt_cache_key: 'k' }) });
    await pool.send({ request: toChat(['Other'], { prompt_cache_key: 'k' }) });
    expect(pool.asked).toBe('b');
  });

  test.each(['stored', 'encrypted'] as const)('that is %s waits for its own server alone', async (kind) => {
    const pool = new FakePool('a', 'b');
    await pool.serveAt('b', { request: responses.first }, storedAnswer);
    await pass(600_000);
    await pool.send({ request: responses[kind] });
    await pool.at('b').queue();
    await pass(60_000);
    expect(pool.asked).toBe('b');
  });
});

test('calls with one long opening meet at one server, and wait there as long as reading them takes', async () => {
  const pool = new FakePool(...[...'abcd'].map((name) => toServer(name, { slots: 8 })));
  const system = { role: 'system', content: 'Rules'.padEnd(32_000, '.') };
  const ask = (content: string) =>
    toRequest('/chat/completions', { messages: [system, { role: 'user', content }] });

  await pool.send({ request: ask('One') });
  await pool.at().answer();
  await pool.send({ request: ask('Two') });
  await pool.at().queue();
  await pass(2_000);
  expect(pool.asked).toMatch(/^(.)\1$/);

  await pass(100);
  expect(pool.open).toHaveLength(2);
});

describe('among Ollama servers', () => {
  const loaded = { loaded: ['m'], idleMs: 1, loadMs: 4_000 };
  const unused = { loaded: [], idleMs: 60_000, loadMs: 4_000 };

  test('a call waits for the one that has its model, until a load would have paid', async () => {
    const pool = new FakePool('a', 'b');
    Object.assign(pool.memories, { a: unused, b: loaded });
    await pool.send();
    await pool.at('b').queue(1);
    await pass(3_999);
    expect(pool.open).toBe('b');

    await pass(1);
    await pool.at('a').grant();
    expect(pool.tracked).toEqual([{ server: 'a', promisedMs: 120_000 }]);
  });

  test('a call evicts a model in use only after waiting for two loads', async () => {
    const pool = new FakePool('a', 'b');
    Object.assign(pool.memories, { a: { ...unused, idleMs: 5_000 }, b: loaded });
    await pool.send();
    await pass(7_999);
    expect(pool.open).toBe('b');
    await pass(1);
    expect(pool.open).toBe('ba');
  });

  test('the one that was unused for longest loads the model', async () => {
    const pool = new FakePool('a', 'b', 'c');
    Object.assign(pool.memories, { a: unused, b: { ...unused, idleMs: 90_000 }, c: unused });
    await pool.send();
    expect(pool.open).toBe('b');
  });

  test('a call leaves one that has changed its model meanwhile', async () => {
    const pool = new FakePool('a', 'b');
    Object.assign(pool.memories, { a: loaded, b: loaded });
    await pool.send();
    await pool.at('a').queue();

    pool.memories.a = { ...loaded, loaded: ['other'] };
    await pass(2_000);
    await pool.at('a').grant();
    expect(pool.open).toBe('b');
  });
});

describe('a caller', () => {
  test('that leaves ends its call in all queues', async () => {
    const pool = new FakePool('a', 'b', 'c');
    const call = await pool.send({ caller: { slotDueAtMs: Date.now() + 9_000 } });
    await pool.at('a').queue();
    call.stop.abort('gone');
    await pass();
    expect([pool.open, call.error, vi.getTimerCount()]).toEqual(['', 'gone', 0]);
  });

  test('that leaves a running call does not blame the server', async () => {
    const pool = new FakePool('a');
    const call = await pool.send();
    await pool.at().grant();
    call.stop.abort();
    expect(pool.tracked).toEqual([{ server: 'a', promisedMs: undefined, end: 'abandoned' }]);
  });

  test('that has left asks no server', async () => {
    const pool = new FakePool('a');
    const call = await pool.send({ caller: { signal: AbortSignal.abort('gone') } });
    expect([pool.asked, call.error]).toEqual(['', 'gone']);
  });

  test('gets a 503 if no slot is free before its deadline', async () => {
    const pool = new FakePool('a');
    const { signal } = new AbortController();
    const call = await pool.send({ caller: { signal, slotDueAtMs: Date.now() + 5_500 } });
    await pass(5_499);
    expect(call.value).toBeUndefined();

    await pass(1);
    expect(call.value).toMatchObject({ status: 503, text: expect.stringContaining('AMP-2704') });
    await pass(2_000);
    expect([pool.asked, pool.open]).toEqual(['a', '']);
  });

  test('keeps a call that runs at that deadline', async () => {
    const pool = new FakePool('a');
    const call = await pool.send({ caller: { slotDueAtMs: Date.now() + 500 } });
    await pool.at().grant();
    await pass(600);
    await pool.at().answer();
    expect(call.value?.status).toBe(200);
  });
});
