import { expect, test, vi } from 'vitest';
import { createSimRng } from '../../sim/shell/sim-rng.ts';
import { pass, useFakeTime } from '../../test/harness/fake-time.ts';
import { openMemoryLedger } from '../../test/harness/memory-ledgers.ts';
import { listSeeds } from '../../test/tiers.ts';
import { type Position, SliceHolder } from './slice-holder.ts';
import { leaseAlone, type SliceRequest } from './slices.ts';

useFakeTime();

const tokens = (amount: number) => ({ tokens: amount });
const limit = tokens(1_000);

/** Another holder has spent 100, and holds `held`. */
async function openBesideOther(held: number) {
  const ledger = openMemoryLedger();
  await ledger.connect('other')({ serial: 1, limit, used: tokens(100), uses: tokens(100 + held) });
  return { ...ledger, send: ledger.connect('own') };
}

test.each([
  ['what it needs', 200, { needs: tokens(300) }, 300, 'open'],
  ['exactly what is free', 200, { needs: tokens(700) }, 700, 'open'],
  [
    'its total, and not that on top of what it has used',
    200,
    { used: tokens(50), needs: tokens(700) },
    700,
    'open',
  ],
  ['a whole share of the rest on top', 200, { needs: tokens(101), spare: 0.5 }, 400, 'open'],
  ['nothing while another holds what it lacks', 200, { needs: tokens(701), spare: 1 }, undefined, 'held'],
  ['only what it uses meanwhile', 200, { uses: tokens(40), needs: tokens(701) }, 40, 'held'],
  ['the rest if nobody can give more', 0, { needs: tokens(901) }, 900, 'last'],
  ['what it uses, even beyond the limit', 200, { uses: tokens(800) }, 800, 'open'],
] as const)('a holder gets %s', async (_, held, position, ceiling, state) => {
  const { send } = await openBesideOther(held);
  const slice = await send({ serial: 1, limit, ...position });
  expect([slice.ceiling.tokens, slice.state]).toEqual([ceiling, state]);
});

test('a lost holder keeps its lease, but nobody waits for it after two minutes', async () => {
  const { send } = await openBesideOther(200);
  await pass(119_999);
  expect(await send({ serial: 1, limit, needs: limit })).toMatchObject({ state: 'held' });
  await pass(1);
  expect(await send({ serial: 2, limit, needs: limit })).toMatchObject({
    state: 'last',
    ceiling: tokens(700),
  });
});

test('nobody waits for a holder that holds only another kind', async () => {
  const { send } = await openBesideOther(200);
  const slice = await send({ serial: 1, limit: { ...limit, cost: 1 }, needs: { tokens: 10, cost: 2 } });
  expect(slice).toMatchObject({ state: 'last', ceiling: { tokens: 10, cost: 1 } });
});

test('a share of money is not rounded, and a sum of floats still fits', () => {
  expect(leaseAlone({ serial: 1, limit: { cost: 1 }, spare: 0.5 }).ceiling).toEqual({ cost: 0.5 });
  expect(leaseAlone({ serial: 1, limit: { cost: 0.3 }, needs: { cost: 0.1 + 0.2 } }).state).toBe('open');
});

test('a late or repeated request changes nothing, and reads the lease', async () => {
  const { send, tally } = await openBesideOther(0);
  const slice = await send({ serial: 2, limit, used: tokens(50), needs: tokens(300) });
  expect(slice).toEqual({
    serial: 2,
    used: tokens(50),
    ceiling: tokens(300),
    state: 'open',
    spent: tokens(150),
  });

  for (const serial of [0, 1, 2]) expect(await send({ serial, limit, used: tokens(70) })).toEqual(slice);
  await send({ serial: 3, limit, used: tokens(20) });
  expect(tally).toEqual({ spent: tokens(150), holds: {} });
});

test('updates that wait share one request, and the slice shrinks before that leaves', async () => {
  const { send } = await openBesideOther(0);
  const slowly = vi.fn(async (request: SliceRequest) => {
    await new Promise((resolve) => setTimeout(resolve, 10));
    return send(request);
  });
  const holder = new SliceHolder(slowly, () => ({ limit, used: tokens(5), uses: tokens(20), spare: 1 }));

  const first = holder.update();
  await pass(5);
  const later = [holder.update(), holder.update()];
  await pass(10);
  expect([(await first).ceiling, holder.slice.ceiling]).toEqual([tokens(900), tokens(20)]);

  await pass(10);
  expect((await Promise.all(later)).map(({ serial }) => serial)).toEqual([2, 2]);
  expect(slowly).toHaveBeenCalledTimes(2);
});

test('a successor adopts the lease, and its requests count', async () => {
  const { send, tally } = await openBesideOther(0);
  await send({ serial: 7, limit, used: tokens(50), needs: tokens(300) });

  const holder = new SliceHolder(send, () => ({ limit, used: tokens(80) }));
  expect(await holder.adopt()).toMatchObject({ used: tokens(50), ceiling: tokens(300) });
  await holder.update();
  expect(tally).toEqual({ spent: tokens(180), holds: {} });
});

test.each(listSeeds(1, 20))(
  'holders whose messages are lost or late spend the limit, and no more (seed %i)',
  async (seed) => {
    const random = createSimRng(seed);
    const { connect } = openMemoryLedger();
    const late: (() => unknown)[] = [];
    let spentCount = 0;

    const holders = ['a', 'b', 'c'].map((name) => {
      const own = { used: 0, spare: 0 };
      async function send(request: SliceRequest) {
        late.push(() => connect(name)(request));
        const slice = random.chance(0.9) ? await connect(name)(request) : undefined;
        if (slice === undefined || random.chance(0.1)) throw new Error('lost');
        return slice;
      }
      const position = (): Position => ({
        limit,
        used: tokens(own.used),
        needs: tokens(own.used + 10),
        spare: own.spare,
      });
      return { own, holder: new SliceHolder(send, position) };
    });

    for (let step = 0; step < 2_000; step++) {
      const { own, holder } = holders[random.below(3)]!;
      own.spare = random.below(3) / 2;
      if (random.chance(0.3)) await Promise.allSettled([holder.update()]);
      if (random.chance(0.1)) await late[random.below(late.length + 1)]?.();

      const amount = Math.min(random.below(10), (holder.slice.ceiling.tokens ?? 0) - own.used);
      own.used += amount;
      spentCount += amount;
    }
    expect(spentCount).toBe(1_000);
  },
);
