/** What the router does when a server fails or is rate-limited, as `node/model-sharing/README.md` describes it. */
import { describe, expect, test, vi } from 'vitest';
import { createFailureLimits } from '../../../../node/model-sharing/failure-limits.ts';
import { toCauseHeaders } from '../../../../node/model-sharing/forwarded-reply.ts';
import type { RoutedCall } from '../../../../node/model-sharing/router.ts';
import { wireHeaders } from '../../../../node/model-sharing/wire.ts';
import { pass, useFakeTime } from '../../../harness/fake-time.ts';
import { type CallInit, FakePool, toServer } from './fake-pool.ts';
import { responses, storedAnswer, toAnswer, toChat, toRequest } from './requests.ts';

useFakeTime();

const down = { [wireHeaders.down]: '1' };
const paced = { [wireHeaders.paced]: '1' };
const pause = (ms: number) => ({ 'retry-after-ms': String(ms) });
const refused = toCauseHeaders({ fault: 'input', isRefused: true });
const embedding: RoutedCall['request'] = toRequest('/embeddings', { input: 'Hello' });

describe('a failed call', () => {
  test.each<[number, object, string, string]>([
    [200, {}, 'stays', 'done'],
    [300, {}, 'stays', 'skipped'],
    [400, {}, 'stays', 'skipped'],
    [409, {}, 'stays', 'skipped'],
    [404, refused, 'stays', 'skipped'],
    [402, {}, 'stays', 'skipped'],
    [402, toCauseHeaders({ fault: 'account', isCommon: true }), 'moves', 'skipped'],
    [401, {}, 'moves', 'skipped'],
    [404, {}, 'moves', 'skipped'],
    [408, {}, 'moves', 'skipped'],
    [429, {}, 'moves', 'skipped'],
    [500, {}, 'moves', 'failed'],
    [503, down, 'moves', 'skipped'],
    [503, pause(500), 'moves', 'skipped'],
  ])('with the status %i and the headers %j %s, and counts as %s', async (status, headers, way, end) => {
    const pool = new FakePool('a', 'b');
    const onRunning = vi.fn();
    const call = await pool.send({ caller: { onRunning } });
    await pool.at('a').answer(status, headers);

    const isMoved = way === 'moves';
    expect([pool.open, call.value?.status]).toEqual(isMoved ? ['b', undefined] : ['', status]);
    expect(onRunning.mock.calls.flat()).toEqual(isMoved ? [true, false] : [true]);
    expect(pool.tracked).toMatchObject([{ server: 'a', end }]);
  });

  test('moves from a server that refuses it before any slot, and does not blame that', async () => {
    const pool = new FakePool('a', 'b');
    const onRunning = vi.fn();
    await pool.send({ caller: { onRunning } });
    await pool.at('a').reply(400);
    expect([pool.open, pool.tracked, onRunning.mock.calls]).toEqual(['b', [], []]);
  });

  test.each([
    [true, true],
    [false, undefined],
  ])('whose lost machine had the prompt (%s) says so', async (hadPrompt, hasLostTry) => {
    const pool = new FakePool('a', 'b');
    const call = await pool.send();
    if (hadPrompt) await pool.at('a').grant();
    await pool.at('a').drop();
    await pool.at('b').answer();

    expect([call.value?.status, call.value?.hasLostTry]).toEqual([200, hasLostTry]);
    expect(pool.tracked.map(({ end }) => end)).toEqual(hadPrompt ? ['skipped', 'done'] : ['done']);
  });

  test.each<[string, (pool: FakePool) => Promise<void>, string]>([
    ['is lost', (pool) => pool.at().drop(), 'ba'],
    ['is down', (pool) => pool.at().answer(503, down), 'ba'],
    ['has a long rate limit', (pool) => pool.at().answer(429, pause(10_001)), 'bb'],
    ['has a short rate limit', (pool) => pool.at().answer(429, pause(10_000)), 'aa'],
    ['has failed once', (pool) => pool.at().answer(500), 'aa'],
  ])('tells the calls after 4,999 and 5,000 ms that a %s', async (_, fail, servers) => {
    const pool = new FakePool('a', 'b');
    await pool.send();
    await fail(pool);
    await pool.at('b').answer();

    for (const ms of [4_999, 1]) {
      await pass(ms);
      await pool.send();
      await pool.at().answer();
    }
    expect(pool.asked).toBe(`ab${servers}`);
  });

  test.each([
    [500, 401, 401],
    [429, 401, 429],
    [401, 429, 429],
    [429, 503, 503],
  ])('with the statuses %i and %i returns %i', async (first, second, status) => {
    const pool = new FakePool('a', 'b');
    const call = await pool.send();
    await pool.at('a').answer(first, {}, { error: first });
    await pool.at('b').answer(second, {}, { error: second });
    expect(call.value?.status).toBe(status);
    expect(JSON.parse(call.value!.text)).toEqual({ error: status });
  });

  test('without any server returns a 503', async () => {
    const { value } = await new FakePool().send();
    expect(value).toMatchObject({ status: 503, text: expect.stringContaining('No server of m is online') });
  });

  test('ends at the limit that it shares with its repetitions', async () => {
    const pool = new FakePool(...'abcdefghij');
    const request = toChat(['Hello']);
    const limit = createFailureLimits()('ada', 'm', request.body);
    const call = await pool.send({ request, limit });

    // Neither a refusal before the prompt nor a lost machine is the request's failure.
    await pool.at().reply(500);
    await pool.at().grant();
    await pool.at().drop();
    while (pool.open !== '') await pool.at().answer(500);
    expect(pool.asked).toHaveLength(6);
    expect(call.value).toBeDefined();
  });

  test('that is refused for its content does not count towards that limit', async () => {
    const pool = new FakePool('a');
    const limit = createFailureLimits()('ada', 'm', Buffer.alloc(0));
    const noteFailure = vi.spyOn(limit, 'noteFailure');
    await pool.send({ limit });
    await pool.at().answer(400);
    expect(noteFailure).not.toHaveBeenCalled();
  });

  test('that may have crashed a server spares the last other one', async () => {
    const pool = new FakePool('a', 'b');
    const request = toChat(['Hello'], { response_format: { type: 'json_object' } });
    const limit = createFailureLimits()('ada', 'm', request.body);
    await pool.send({ request, limit });
    await pool.at('a').answer(502, { [wireHeaders.down]: 'ended' });

    pool.servers = pool.servers.slice(1);
    const { value } = await pool.send({ request, limit });
    expect([pool.asked, value?.text]).toEqual(['a', expect.stringContaining('stopped while')]);
  });
});

describe('a rate limit', () => {
  test.each([
    [[4_000, 6_000], 'bbb'],
    [[4_000, 6_001], 'bba'],
    [[1, 1, 1], 'bbbb'],
    [[1, 1, 1, 1], 'bbbba'],
  ])('with the pauses %j sends a conversation to %s', async (pauses, asked) => {
    const pool = new FakePool('a', 'b');
    await pool.serveAt('b');
    await pass(300_000);
    await pool.send({ request: toChat(['Hello', 'Hi', 'More']), listServers: listLater(pool) });

    for (const ms of pauses) {
      await pool.at('b').answer(429, pause(ms));
      if (pool.open === '') await pass(ms);
    }
    expect(pool.asked).toBe(asked);
  });

  test('is waited out in full', async () => {
    const pool = new FakePool('a', 'b');
    await pool.serveAt('b');
    await pool.send({ request: toChat(['Hello', 'Hi', 'More']) });
    await pool.at('b').answer(429, pause(3_000));
    await pass(2_999);
    expect(pool.open).toBe('');
  });

  test.each<[CallInit['caller'], object, string]>([
    [{}, paced, 'aba'],
    [{}, {}, 'ab'],
    [{ hasSubstitute: true }, paced, 'ab'],
  ])('of all servers sends the caller %j, with the headers %j, to %s', async (caller, headers, asked) => {
    const pool = new FakePool('a', 'b');
    await pool.send({ caller });
    await pool.at('a').answer(429, headers);
    await pool.at('b').answer(429, headers);
    expect(pool.asked).toBe(asked);
  });

  test('does not make a call return to a server that has then failed', async () => {
    const pool = new FakePool('a');
    const call = await pool.send();
    await pool.at().answer(429, paced);
    await pool.at().answer(500);
    expect([pool.asked, call.value?.status]).toEqual(['aa', 429]);
  });

  test('ends a call after four minutes', async () => {
    const pool = new FakePool('a');
    const call = await pool.send();
    await pass(239_000);
    await pool.at().answer(429, paced);
    expect(pool.at().head.pauseMsMax).toBe(1_000);

    await pass(1_000);
    await pool.at().answer(429, paced);
    expect(call.value?.status).toBe(429);
  });

  test.each<[CallInit['caller'], number | undefined, number]>([
    [{}, undefined, 10_000],
    [{ agent: 'ada' }, undefined, 240_000],
    [{ agent: 'ada' }, 50_000, 50_000],
    [{ hasSubstitute: true }, undefined, 0],
  ])('may pause the caller %j, with a deadline in %s ms, for %i ms', async (caller, dueMs, pauseMsMax) => {
    const pool = new FakePool('a');
    await pool.send({ caller: { ...caller, slotDueAtMs: dueMs && Date.now() + dueMs } });
    expect(pool.at().head.pauseMsMax).toBe(pauseMsMax);
  });

  /** The conversation's cache is cold, so its first try reaches b only because a is not listed yet. */
  function listLater(pool: FakePool) {
    const own = pool.servers.slice(1);
    return () => (pool.asked === '' ? own : pool.servers);
  }
});

describe('a conversation that is bound to an account', () => {
  async function begin(): Promise<FakePool> {
    const pool = new FakePool('a', 'b', 'c');
    await pool.serveAt('c', { request: responses.first }, storedAnswer);
    return pool;
  }

  test('never moves if its server stores it', async () => {
    const pool = await begin();
    const call = await pool.send({ request: responses.stored });
    await pool.at('c').answer(500);
    expect([pool.asked, call.value?.status]).toEqual(['c', 500]);
  });

  test('says so if that server has gone', async () => {
    const pool = await begin();
    pool.servers = pool.servers.slice(0, 2);
    const { value } = await pool.send({ request: responses.stored });
    expect(value).toMatchObject({ status: 503, text: expect.stringContaining('continue this conversation') });
  });

  test('gets the refusal of its own server', async () => {
    const pool = await begin();
    const call = await pool.send({ request: responses.encrypted });
    await pool.at('c').answer(400);
    expect([pool.asked, call.value?.status]).toEqual(['c', 400]);
  });

  test('tries the others after its server has failed, and returns that first failure', async () => {
    const pool = await begin();
    const call = await pool.send({ request: responses.encrypted });
    await pool.at('c').answer(500);
    await pool.at('a').answer(400);
    await pool.at('b').answer(401);
    expect(call.value?.status).toBe(500);
  });

  test.each([
    ['m', 503],
    ['other', 400],
  ])('whose server has gone gets, for the model %s, the status %i', async (model, status) => {
    const pool = await begin();
    pool.servers = pool.servers.slice(0, 1);
    const call = await pool.send({ model, request: responses.encrypted });
    await pool.at('a').answer(400);
    expect(call.value?.status).toBe(status);
  });

  test.each([
    [200, 200],
    [422, 404],
  ])('tries each account after a restart: the second answers %i, and the call %i', async (second, status) => {
    const pool = new FakePool('a', 'b');
    const call = await pool.send({ request: responses.stored });
    await pool.at('a').answer(404);
    await pool.at('b').answer(second, {}, storedAnswer);
    expect(call.value?.status).toBe(status);
  });
});

describe('a reply', () => {
  const stream = { 'content-type': 'text/event-stream' };
  const opening = 'data: {"choices":[{"delta":{"role":"assistant"}}]}\n\n';

  test.each<[string, CallInit['caller'], boolean]>([
    ['ab', {}, true],
    ['a', {}, false],
    ['a', { agent: 'ada' }, true],
    ['a', { hasSubstitute: true }, true],
  ])(
    'of the servers "%s" to the caller %j waits for its first content: %s',
    async (servers, caller, isHeld) => {
      const pool = new FakePool(...servers);
      const call = await pool.send({ caller });
      await pool.at().grant();
      await pool.at().reply(200, stream, [opening, new Promise(() => undefined)]);
      expect(call.start.value === undefined).toBe(isHeld);
    },
  );

  test('of the last server is not held back', async () => {
    const pool = new FakePool('a', 'b');
    const call = await pool.send();
    await pool.at('a').answer(500);
    await pool.at('b').grant();
    await pool.at('b').reply(200, stream, [opening, new Promise(() => undefined)]);
    expect(call.start.value?.status).toBe(200);
  });

  test.each([
    [false, 'user', 'a'],
    [true, 'user', 'ab'],
    [true, 'tool', 'a'],
  ])(
    'that is empty, with hasSubstitute %s after a turn of the %s, asks %s',
    async (hasSubstitute, role, asked) => {
      const pool = new FakePool('a', 'b');
      const request = toRequest('/chat/completions', { messages: [{ role, content: 'Hello' }] });
      await pool.send({ request, caller: { hasSubstitute } });
      await pool.at().answer(200, {}, toAnswer(''));
      expect(pool.asked).toBe(asked);
    },
  );

  test('with embeddings passes unread, may be large, and says nothing about health', async () => {
    const pool = new FakePool('a', 'b');
    const call = await pool.send({ request: embedding });
    await pool.at().answer(200, {}, { data: '1'.repeat(2 ** 20) });
    expect([call.value?.status, call.value?.completion, pool.tracked]).toEqual([200, undefined, []]);
  });

  test('with an error of over 1 MiB counts as a lost machine', async () => {
    const pool = new FakePool('a');
    const call = await pool.send();
    await pool.at().answer(300, {}, { error: '.'.repeat(2 ** 20) });
    expect(call.value?.status).toBe(503);
  });
});

describe('the usage', () => {
  const used = (stated: object) => ({ [wireHeaders.used]: JSON.stringify(stated) });

  test('of each try reduces the grant for the next', async () => {
    const pool = new FakePool('a', 'b');
    const grant = { tokens: 100, cost: 5 };
    await pool.send({ caller: { grant } });
    await pool.at('a').answer(500, used({ input: 30, output: 10, cost: 2 }));
    expect(pool.at('b').head.grant).toEqual({ tokens: 60, cost: 3 });

    await pool.at('b').answer(200, used({ input: 70, output: 10, cost: 4 }));
    expect(grant).toEqual({ tokens: 0, cost: 0 });
  });

  test.each([{}, { cost: 5 }])('without a cost leaves the grant %j as it is', async (given) => {
    const pool = new FakePool('a');
    const grant = { ...given };
    await pool.send({ caller: { grant } });
    await pool.at().answer(200, used({ input: 30, output: 10 }));
    expect(grant).toEqual(given);
  });

  const { input } = toChat(['Hello']).demand;
  const countOutput = (body: object) => Math.ceil(JSON.stringify(body).length / 4);
  const counted = toAnswer('Hi', { usage: { prompt_tokens: 7, completion_tokens: 2 } });
  const error = { message: 'It broke.' };

  test.each<[string, number, object, object[]]>([
    ['the server’s counts', 200, counted, [{ input: 7, output: 2, cost: 11 }]],
    ['an estimate', 200, toAnswer('Hi'), [{ input, output: countOutput(toAnswer('Hi')) }]],
    ['an estimate, if it is empty', 200, toAnswer(''), [{ input, output: countOutput(toAnswer('')) }]],
    ['nothing, if it has failed before any content', 200, { error }, [{ input: 0, output: 0 }]],
    ['absent for an error', 500, { error }, []],
  ])('that a node does not state is %s', async (_, status, body, reports) => {
    const pool = new FakePool(toServer('a', { model: { name: 'm', price: { in: 1e6, out: 2e6 } } }));
    const onUsed = vi.fn();
    const call = await pool.send({ caller: { onUsed } });
    await pool.at().answer(status, {}, body);
    expect([call.value?.status, onUsed.mock.calls.flat()]).toMatchObject([status, reports]);
  });
});
