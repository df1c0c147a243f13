import { beforeEach, describe, expect, test, vi } from 'vitest';
import { observe, pass, useFakeTime } from '../../test/harness/fake-time.ts';
import { finish, model, openServingMesh, serverOf } from '../../test/harness/serving-ledgers.ts';

useFakeTime();
beforeEach(() => void vi.setSystemTime(Date.parse('2027-03-30T12:00:00Z')));

const dayMs = 86_400_000;
const machine = 'did:key:z6MkhaXgBZDvotDkL5257faiztiGiC2QtKLGpbnnEGta2doK';
const labels = { payer: 'ann', agent: '', run: '' };
const free = serverOf();
const daily = serverOf({ per: 'day', person: { tokens: 400 }, total: { tokens: 1_000 } });
const monthly = serverOf({ per: 'month', total: { tokens: 1_000, cost: 5 } });
const limitOf = (limit: number, kind: 'tokens' | 'cost' = 'tokens') =>
  ({ kind, limit, per: 'day', isPersonal: true }) as const;

describe('the budgets of a share', () => {
  test('count each person, and all callers together. A machine has only the common one', async () => {
    const { startNode, keepers } = openServingMesh();
    const { spend, readLeft } = startNode('n0');
    expect(await finish(spend(daily, 'ann'))).toBe(400);
    await finish(spend(daily, 'bo', 1));
    await finish(spend(serverOf(undefined, 'other'), 'bo', 1));

    const left = await Promise.all(['ann', 'bo', machine, undefined].map((payer) => readLeft(daily, payer)));
    expect(left).toEqual([[0, 500], [300, 500], [500], [400, 500]]);
    expect(await finish(spend(daily, machine))).toBe(500);
    expect(keepers.requestCount).toBe(0);
  });

  test('hold the most that a running call can use, and then count what it has used', async () => {
    const { ledger, admit, readLeft } = openServingMesh().startNode('n0');
    const end = (await admit(monthly, 'ann')) as (written: number) => number;
    const resetsAt = Date.parse('2027-04-01');
    expect(ledger.listHeadroom(monthly, 'ann')).toMatchObject([
      { kind: 'tokens', free: 900, held: 100, isHeld: true, isCommon: true, resetsAt },
      { kind: 'cost', free: 4.9, held: 0.1, isHeld: true },
    ]);
    expect(await readLeft(monthly, 'ann')).toEqual([1_000, 5]);

    end(20);
    expect(ledger.listHeadroom(monthly, 'ann')[0]).toMatchObject({ free: 970, held: 0, isHeld: false });
    expect(ledger.listHeadroom(daily, 'ann')[0]).toMatchObject({
      isCommon: false,
      resetsAt: resetsAt - dayMs,
    });
    expect(await readLeft(monthly, 'ann')).toEqual([970, 4.97]);
  });

  test('count no call that was not made, and return the cost of one that was', async () => {
    const { ledger, readLeft } = openServingMesh().startNode('n0');
    const reserve = () => ledger.reserve(daily, labels, model, { input: 9, output: 9 });

    expect([reserve()(), reserve()({ input: 1, output: 2, cost: 7 })]).toEqual([0, 7]);
    expect(await readLeft(daily, 'ann')).toEqual([397, 997]);
  });

  test('begin again with their period', async () => {
    const { spend, readLeft, ledger } = openServingMesh().startNode('n0');
    await finish(spend(daily, 'ann', 2));

    const left = [];
    for (let day = 0; day < 3; day++) {
      ledger.flush();
      left.push([(await readLeft(daily, 'ann'))[0], (await readLeft(monthly, 'ann'))[0]]);
      await pass(dayMs);
    }
    expect(left).toEqual([
      [200, 800],
      [400, 800],
      [400, 1_000],
    ]);
  });

  test('outlast a crash, with the whole reservations of the running calls, which are no usage', async () => {
    const { startNode } = openServingMesh();
    const first = startNode('n0');
    await finish(first.spend(daily, 'ann', 1));
    await first.admit(daily, 'ann');
    await first.admit(serverOf(undefined, 'other'), 'ann');

    const { store } = first;
    const second = startNode('n0', { store });
    expect(await second.readLeft(daily, 'ann')).toEqual([200, 800]);
    expect(second.ledger.rows.readTotals('2027')).toMatchObject([
      { calls: 1, inputTokens: 10, outputTokens: 90 },
    ]);
    expect(store.scan('model-reservations-1', '', '', 9)).toHaveLength(1);

    await pass(2 * dayMs);
    startNode('n0', { store }).ledger.flush();
    expect(store.scan('model-reservations-1', '', '', 9)).toEqual([]);
  });

  test('are stored within a second of a call, and a store that fails ends the node', async () => {
    const { startNode } = openServingMesh();
    const { store, spend, admit, onFatal } = startNode('n0');
    await finish(spend(daily, 'ann', 1));
    await pass(1_000);
    expect(startNode('n0', { store }).ledger.rows.readTotals('2027')).toHaveLength(1);
    expect(store.scan('model-reservations-1', '', '', 9)).toEqual([]);

    const end = (await admit(daily, 'ann')) as () => number;
    vi.spyOn(store, 'commit').mockImplementation(() => expect.unreachable());
    end();
    await pass(1_000);
    expect(onFatal).toHaveBeenCalledOnce();
  });

  test('are stored within a second of the first call, also while further calls end', async () => {
    const { store, ledger } = openServingMesh().startNode('n0');
    const commit = vi.spyOn(store, 'commit');
    for (let count = 0; count < 2; count++) {
      ledger.reserve(daily, labels, model, { input: 9, output: 9 })({ input: 1, output: 2 });
      await pass(600);
    }
    await pass(5_000);
    expect(commit).toHaveBeenCalledOnce();
  });

  test('are stored by a machine that stops', async () => {
    const { startNode } = openServingMesh();
    const { store, ledger, spend } = startNode('n0');
    await finish(spend(daily, 'ann', 1));
    await ledger.handOver();

    const next = startNode('n0', { store });
    expect(next.ledger.rows.readTotals('2027')).toMatchObject([{ calls: 1 }]);
    expect(store.scan('model-reservations-1', '', '', 9)).toEqual([]);
  });

  test('write a reservation only when it changes', () => {
    const { store, ledger } = openServingMesh().startNode('n0');
    ledger.reserve(daily, labels, model, { input: 9, output: 9 });
    const commit = vi.spyOn(store, 'commit');
    ledger.flush();
    ledger.flush();

    const written = commit.mock.calls.flatMap(([changes]) => changes);
    expect(written.filter(({ bucket }) => bucket === 'model-reservations-1')).toHaveLength(1);
  });

  test('keep the usage of the month over a restart and its first flush', async () => {
    const { startNode } = openServingMesh();
    const { store, ledger, spend } = startNode('n0');
    await finish(spend(monthly, 'ann', 2));
    ledger.flush();

    const next = startNode('n0', { store });
    next.ledger.flush();
    expect(await next.readLeft(monthly, 'ann')).toEqual([800, 4.8]);
  });

  test('show the personal budget whole to a report without a payer, whatever the payers are called', async () => {
    const { spend, readLeft } = openServingMesh().startNode('n0');
    await finish(spend(daily, 'undefined', 1));
    expect(await readLeft(daily)).toEqual([400, 900]);
  });

  test.each([
    [
      'ann',
      daily,
      /^Your budget of 400 tokens a day .*\(0 tokens left today\).* 2027-03-31 .*--person-budget tokens=800$/,
    ],
    [
      'ann',
      monthly,
      /^The common budget of 1,000 tokens a month .* 2027-04-01 .*"llm" --budget tokens=2000$/,
    ],
    ['ann', serverOf({ per: 'day', total: { cost: 0 } }), /--budget cost=1$/],
    ['shop', free, /^Your token’s budget of 100 tokens a day .* UTC\.$/],
  ])('tell %s which one is spent', async (payer, server, text) => {
    const { spend, admit } = openServingMesh([limitOf(100)]).startNode('n0');
    await finish(spend(server, payer));
    expect(await finish(admit(server, payer))).toMatch(text);
  });
});

describe('the budget of a token', () => {
  test.each([
    [limitOf(1_000), 1_000],
    [limitOf(1_050), 1_050],
    [limitOf(1_020), 1_000],
    [limitOf(2.0001, 'cost'), 2_000],
  ])('of %j lets three machines spend %i tokens together', async (limit, total) => {
    const { startNode } = openServingMesh([limit]);
    const nodes = ['n0', 'n1', 'n2'].map((name) => startNode(name));
    const spending = nodes.flatMap(({ spend }) => [
      spend(free, 'shop'),
      spend(serverOf(undefined, 'other'), 'shop'),
    ]);

    const spent = await finish(Promise.all(spending));
    expect(spent.reduce((sum, tokens) => sum + tokens)).toBe(total);
    expect(nodes[0]!.onLeased).toHaveBeenCalled();
    const limitsCost = ['shop', 'ann'].map((payer) => nodes[0]!.ledger.limitsCostOf(payer));
    expect(limitsCost).toEqual([limit.kind === 'cost', false]);
  });

  test('costs a busy machine one request a second, and an idle one none', async () => {
    const { startNode, keepers } = openServingMesh([limitOf(1e6)]);
    const busy = startNode('n0');
    await finish(busy.spend(free, 'shop', 100));
    expect(keepers.requestCount).toBeLessThanOrEqual(13);

    await pass(3_000);
    keepers.requestCount = 0;
    await pass(600_000);
    expect(keepers.requestCount).toBe(0);
    expect(await finish(startNode('n1').readLeft(free, 'shop'))).toEqual([990_000]);
  });

  test('waits for a long call on another machine, and then has what that has left', async () => {
    const { startNode, keepers } = openServingMesh([limitOf(150)]);
    const end = (await finish(startNode('n0').admit(free, 'shop'))) as (written: number) => number;
    const spending = startNode('n1').spend(free, 'shop');
    const spent = observe(spending);

    await pass(200_000);
    expect(spent).toEqual({});
    expect(keepers.requestCount).toBeLessThan(1_100);
    end(10);
    expect(await finish(spending)).toBe(130);
  });

  test('hears of the end of a long call within a second, and then gets all back', async () => {
    const { startNode } = openServingMesh([limitOf(1_000)]);
    const end = (await finish(startNode('n0').admit(free, 'shop'))) as (written: number) => number;
    await pass(5_000);
    end(10);
    await pass(1_020);

    const { readLeft, admit, ledger } = startNode('n1');
    expect(await finish(readLeft(free, 'shop'))).toEqual([980]);
    ledger.want(free, 'shop', { tokens: 980 });
    await finish(admit(free, 'shop'));
    expect(ledger.listHeadroom(free, 'shop')).toMatchObject([{ free: 880 }]);
  });

  test('keeps its slice while calls are stored', async () => {
    const { ledger, spend } = openServingMesh([limitOf(10_000)]).startNode('n0');
    await finish(spend(free, 'shop', 1));
    expect(ledger.listHeadroom(free, 'shop')).toMatchObject([{ free: 495 }]);
  });

  test('is read once a second, also if calls are stored in between', async () => {
    const { startNode, keepers } = openServingMesh([limitOf(1_000)]);
    const { ledger, readLeft } = startNode('n0');
    await finish(readLeft(free, 'shop'));
    ledger.flush();
    await finish(readLeft(free, 'shop'));
    expect(keepers.requestCount).toBe(1);
  });

  test('is not held by a machine that only reports what it has spent before', async () => {
    const { startNode } = openServingMesh([limitOf(1_000)]);
    const first = startNode('n0');
    await finish(first.spend(free, 'shop', 1));
    await finish(first.ledger.handOver());

    const { ledger } = startNode('n0', { store: first.store });
    await ledger.begin(free);
    await pass(1_500);
    expect(ledger.listHeadroom(free, 'shop')).toMatchObject([{ free: 0 }]);
  });

  test('forfeits what a lost machine held, until that machine returns', async () => {
    const { startNode, connect } = openServingMesh([limitOf(1_100)]);
    const askKeepers = vi.fn(connect('n0'));
    const lost = startNode('n0', { askKeepers: askKeepers as never });
    await finish(lost.admit(free, 'shop'));
    askKeepers.mockReturnValue(Promise.withResolvers<never>().promise);

    expect(await finish(startNode('n1').spend(free, 'shop'))).toBe(950);
    expect(await finish(startNode('n0', { store: lost.store }).spend(free, 'shop'))).toBe(50);
  });

  test('is given back by a machine that stops', async () => {
    const { startNode, keepers } = openServingMesh([limitOf(1_000)]);
    const { spend, ledger } = startNode('n0');
    await finish(spend(free, 'shop', 3));
    await finish(ledger.handOver());

    keepers.requestCount = 0;
    const startedAt = Date.now();
    expect(await finish(startNode('n1').spend(free, 'shop'))).toBe(700);
    expect(Date.now() - startedAt).toBeLessThan(1_500);
  });

  test('continues with what each machine has spent under 0.13.0', async () => {
    const { startNode } = openServingMesh([limitOf(1_000)]);
    const { store } = startNode('n0');
    const value = '{"calls":3,"inputTokens":100,"outputTokens":600,"cost":0}';
    store.commit([{ bucket: 'model-usage-1', key: 'llm\n2027-03-30\nshop', value }]);

    await startNode('n0', { store }).ledger.begin(free);
    await pass(2_000);
    expect(await finish(startNode('n1').spend(free, 'shop'))).toBe(300);
  });

  test('admits no call while the keepers are away, and calls again when they return', async () => {
    const { startNode, keepers } = openServingMesh([limitOf(1_000)]);
    const { admit, spend, readLeft } = startNode('n0');
    keepers.state = 'away';
    expect(await finish(admit(free, 'shop'))).toBe('No majority.');
    expect(await finish(readLeft(free, 'shop'))).toEqual([1_000]);
    expect(await finish(spend(free, 'ann', 1))).toBe(100);

    keepers.state = 'up';
    await pass(2_000);
    expect(await finish(spend(free, 'shop'))).toBe(1_000);
  });

  test('holds on each machine alone until the leader is upgraded', async () => {
    const { startNode, keepers } = openServingMesh([limitOf(1_000)]);
    keepers.state = 'old';
    expect(await finish(startNode('n0').spend(free, 'shop'))).toBe(1_000);
  });

  test('follows a raised limit, and begins again on the next day', async () => {
    const limits = [limitOf(200)];
    const { spend } = openServingMesh(limits).startNode('n0');
    const spent = [await finish(spend(free, 'shop'))];

    limits[0] = limitOf(500);
    await pass(1_000);
    spent.push(await finish(spend(free, 'shop')));
    await pass(dayMs);
    spent.push(await finish(spend(free, 'shop')));
    expect(spent).toEqual([200, 300, 500]);
  });
});

test('the budgets of a share outlive a temporary machine', async () => {
  const { startNode } = openServingMesh();
  const first = startNode('n0', { temporaryName: 'gpu1' });
  await finish(first.spend(daily, 'ann', 3));
  await finish(first.spend(daily, 'bo', 2));
  await finish(first.ledger.handOver());

  const next = startNode('n1', { temporaryName: 'gpu2' });
  expect(await finish(next.readLeft(daily, 'ann'))).toEqual([100, 500]);
  expect(await finish(next.spend(daily, 'ann'))).toBe(100);
  expect(await finish(next.spend(daily, machine))).toBe(400);
  expect(await startNode('n2').readLeft(daily, 'ann')).toEqual([400, 1_000]);
});

test('a temporary machine counts two shares apart, and a report without a payer leases nothing', async () => {
  const { startNode } = openServingMesh();
  const first = startNode('n0', { temporaryName: 'gpu1' });
  await finish(first.spend(daily, 'ann', 3));
  await finish(first.ledger.handOver());

  const { readLeft } = startNode('n1', { temporaryName: 'gpu2' });
  expect(await finish(readLeft(serverOf(daily.budget, 'other'), 'ann'))).toEqual([400, 1_000]);
  expect(await finish(readLeft(daily))).toEqual([400, 700]);
});

test('a temporary machine uploads its earlier usage once, however many servers it shares', async () => {
  const { startNode, keepers } = openServingMesh();
  const first = startNode('n0');
  await finish(first.spend(free, 'ann', 1));
  first.ledger.flush();

  const { ledger } = startNode('n0', { store: first.store, temporaryName: 'gpu1' });
  const counts = [];
  for (const server of [free, serverOf(undefined, 'other')]) {
    await finish(ledger.begin(server));
    await pass(60_000);
    counts.push(keepers.requestCount);
  }
  // One request for each level of detail.
  expect(counts).toEqual([2, 2]);
});

describe('a call that runs over midnight', () => {
  test('leaves the next day its budget, and no more', async () => {
    vi.setSystemTime(Date.parse('2027-03-30T23:59:00Z'));
    const { admit, readLeft } = openServingMesh().startNode('n0');
    const end = (await admit(daily, 'ann')) as () => number;
    await pass(120_000);
    expect(await readLeft(daily, 'ann')).toEqual([400, 1_000]);

    end();
    expect(await readLeft(daily, 'ann')).toEqual([400, 1_000]);
  });

  test('at the end of a month is reported once, and the keepers then hear no more', async () => {
    vi.setSystemTime(Date.parse('2027-03-31T23:59:00Z'));
    const { startNode, keepers } = openServingMesh([limitOf(1_000)]);
    const { admit, ledger } = startNode('n0');
    const end = (await finish(admit(free, 'shop'))) as (written: number) => number;
    await pass(120_000);
    ledger.flush();

    keepers.requestCount = 0;
    end(10);
    await pass(60_000);
    expect(keepers.requestCount).toBe(1);
  });
});
