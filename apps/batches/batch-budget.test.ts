import { describe, expect, test, vi } from 'vitest';
import { unknownCall } from '../../protocol/budget/grants.ts';
import type { Spending } from '../../protocol/budget/spending.ts';
import type { Lease } from '../../protocol/calls/index.ts';
import { createSimRng } from '../../sim/shell/sim-rng.ts';
import { observe, pass, useFakeTime } from '../../test/harness/fake-time.ts';
import { openMemoryLedger } from '../../test/harness/memory-ledgers.ts';
import { listSeeds } from '../../test/tiers.ts';
import { BatchBudget, type BatchBudgetInit, type Holding } from './batch-budget.ts';

useFakeTime();

const tokens = (amount: number) => ({ tokens: amount });
const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

async function openBudget(limit: Spending, init: Partial<BatchBudgetInit> = {}) {
  const send = openMemoryLedger().connect('batch');
  const budget = await BatchBudget.adopt({ limit, gone: {}, send, isShared: false, ...init });
  await budget.renew();
  return budget;
}

/** The input has spent `gone`, and needs this total for its next LLM call. */
async function ask(budget: BatchBudget, holding: Holding, needs: Spending | undefined, gone: Spending = {}) {
  const answer = observe(budget.lease(holding, { serial: 1, uses: gone, needs, report: { gone } }));
  await pass();
  return answer as { value?: Lease | 'held' };
}

/** Opens inputs for as long as the budget lets them start. */
function countStarts(budget: BatchBudget): number {
  let count = 0;
  for (; count < 100 && budget.mayStartInput(); count++) budget.open();
  return count;
}

describe('starting inputs', () => {
  test('without a limit, all start, and nobody asks the keepers', async () => {
    const send = vi.fn();
    const budget = await openBudget({}, { send });
    const holding = budget.open();
    budget.offer(holding);
    await budget.giveBack();

    expect([budget.isLimited, countStarts(budget), budget.describe(holding)]).toEqual([
      false,
      100,
      undefined,
    ]);
    expect(send).not.toHaveBeenCalled();
  });

  test('until one has succeeded, their number doubles every five seconds', async () => {
    const budget = await openBudget(tokens(1_000));
    const counts = [countStarts(budget)];
    for (const ms of [4_999, 1, 5_000]) {
      await pass(ms);
      counts.push(countStarts(budget));
    }
    expect(counts).toEqual([1, 0, 1, 2]);
  });

  test.each([
    [tokens(1_000), {}, tokens(250), 4],
    [tokens(999), {}, tokens(250), 3],
    [tokens(1_000), tokens(300), tokens(250), 2],
    [tokens(1_000), tokens(1_000), {}, 0],
    [{ cost: 0.3 }, {}, { cost: 0.1 }, 3],
    [{ calls: 4, tokens: 1_000 }, {}, { calls: 2, tokens: 100 }, 2],
  ])('of %j with %j gone, and the dearest at %j, %i start', async (limit, gone, dearest, count) => {
    const budget = await openBudget(limit, { gone });
    budget.noteInput(dearest);
    budget.noteInput({});
    expect(countStarts(budget)).toBe(count);
  });

  test('a running input counts as the dearest, whatever it has used, and an ended one with its bill', async () => {
    const budget = await openBudget(tokens(1_000));
    budget.noteInput(tokens(200));
    const running = budget.open();
    const ended = budget.open();
    budget.note(running, { gone: tokens(390) });
    budget.note(ended, { gone: tokens(400) });

    expect(budget.close(ended, true).tokens).toBe(400);
    expect(countStarts(budget)).toBe(2);
  });

  test('before any success, the running ones show what an input costs', async () => {
    const budget = await openBudget(tokens(1_000));
    budget.note(budget.open(), { gone: tokens(400) });
    await pass(60_000);
    expect(countStarts(budget)).toBe(1);
  });

  test('a model that does not state a limited kind ends all starts and leases', async () => {
    const budget = await openBudget(tokens(1_000));
    budget.noteInput({});
    const holding = budget.open();
    budget.note(holding, { unstated: ['cost'] });
    expect(budget.mayStartInput()).toBe(true);

    budget.note(holding, { unstated: ['cost', 'tokens'] });
    expect([budget.unstated, budget.mayStartInput(), await budget.extend()]).toEqual([
      'tokens',
      false,
      false,
    ]);
    expect((await ask(budget, holding, tokens(10))).value).toEqual({ ceiling: tokens(0), isTight: true });
  });
});

describe('leases of inputs', () => {
  test('are twice the need while they hold a tenth, and later inputs get as much unasked', async () => {
    const budget = await openBudget(tokens(1_000));
    const first = budget.open();
    const second = budget.open();
    const third = budget.open();
    expect((await ask(budget, first, tokens(25))).value).toEqual({ ceiling: tokens(50), isTight: false });

    for (const holding of [second, third]) budget.offer(holding);
    expect([second, third].map((holding) => budget.describe(holding))).toEqual([
      { ceiling: tokens(50), isTight: false },
      { ceiling: tokens(0), isTight: false },
    ]);
    expect((await ask(budget, third, tokens(25))).value).toEqual({ ceiling: tokens(25), isTight: true });
  });

  test('wait in order beyond half of the rest, until others give theirs back', async () => {
    const budget = await openBudget(tokens(1_000));
    budget.noteInput({});
    const first = budget.open();
    const second = budget.open();
    const third = budget.open();
    const fourth = budget.open();
    await ask(budget, first, tokens(300));
    expect((await ask(budget, second, tokens(200))).value).toMatchObject({ ceiling: tokens(200) });

    const waiting = [await ask(budget, third, tokens(290)), await ask(budget, fourth, tokens(1))];
    expect([waiting, budget.isTight, budget.mayStartInput()]).toEqual([[{}, {}], true, false]);

    expect((await ask(budget, first, undefined, tokens(10))).value).toEqual({
      ceiling: tokens(10),
      isTight: true,
    });
    expect(waiting).toMatchObject([{ value: { ceiling: tokens(290) } }, { value: { ceiling: tokens(1) } }]);
    expect(budget.isTight).toBe(false);
  });

  test('do not count what their own input still holds as held by others', async () => {
    const budget = await openBudget(tokens(1_000));
    const holding = budget.open();
    const answer = budget.lease(holding, { serial: 1, uses: tokens(400), needs: tokens(900), report: {} });
    const granted = observe(answer);
    await pass();
    expect(granted.value).toMatchObject({ ceiling: tokens(900) });
  });

  test('of calls need no reserve', async () => {
    const budget = await openBudget({ calls: 3, tokens: 1e6 });
    const answers = [];
    for (let count = 0; count < 4; count++) {
      answers.push((await ask(budget, budget.open(), { calls: 1 })).value);
    }
    expect(answers.map((answer) => answer !== undefined)).toEqual([true, true, true, false]);
  });

  test('that do not fit get the rest once nothing else runs', async () => {
    const budget = await openBudget(tokens(1_000));
    const first = budget.open();
    const second = budget.open();
    await ask(budget, first, tokens(300));
    const waiting = await ask(budget, second, tokens(5_000), tokens(100));
    expect(waiting).toEqual({});

    budget.note(first, { gone: tokens(250) });
    budget.close(first, true);
    await pass();
    expect(waiting.value).toEqual({ ceiling: tokens(750), isTight: true });
  });

  test('stop waiting after five seconds, or with their input', async () => {
    const budget = await openBudget(tokens(1_000));
    const first = budget.open();
    const second = budget.open();
    const third = budget.open();
    await ask(budget, first, tokens(600));
    const ended = await ask(budget, second, tokens(600));
    const late = await ask(budget, third, tokens(600));

    budget.close(second, true);
    await pass(4_999);
    expect([ended, late]).toEqual([{ value: 'held' }, {}]);
    await pass(1);
    expect([late, budget.isTight]).toEqual([{ value: 'held' }, false]);
  });

  test('are forfeited by an input that does not report, but only in the limited kinds', async () => {
    const budget = await openBudget(tokens(1_000));
    const holding = budget.open();
    await ask(budget, holding, { tokens: 600, cost: 9 }, { calls: 1 });

    expect(budget.close(holding, false)).toEqual({ calls: 1, tokens: 600, cost: 0 });
    expect((await ask(budget, budget.open(), tokens(600))).value).toMatchObject({ ceiling: tokens(400) });
  });

  test('hold the whole rest for a call of unknown size, but forfeit a hundredth of it', async () => {
    const budget = await openBudget({ calls: 9, tokens: 1_100 });
    const holding = budget.open();
    const first = await ask(budget, holding, { calls: 1, tokens: unknownCall.tokens }, tokens(100));
    expect(first.value).toMatchObject({ ceiling: { calls: 1, tokens: 1_100 } });

    // A second call asks while the first one runs.
    const uses = { calls: 1, tokens: 1_100 };
    await budget.lease(holding, { serial: 2, uses, needs: { calls: 2, tokens: 1_400 }, report: {} });
    expect(budget.close(holding, false)).toEqual({ calls: 2, tokens: 110, cost: 0 });
  });

  test('are forfeited in full again after the call of unknown size', async () => {
    const budget = await openBudget(tokens(1_000));
    const holding = budget.open();
    await ask(budget, holding, tokens(unknownCall.tokens));
    await ask(budget, holding, tokens(600), tokens(100));
    expect(budget.close(holding, false).tokens).toBe(600);
  });

  test('of an earlier runner stay held, and what they have used counts once', async () => {
    const budget = await openBudget(tokens(1_000), { gone: tokens(100) });
    budget.noteInput(tokens(250));
    const adopted = budget.open({ ceiling: tokens(600), gone: tokens(100) });
    expect(countStarts(budget)).toBe(3);
    const waiting = await ask(budget, budget.open(), tokens(1_000));
    expect(waiting).toEqual({});

    budget.close(adopted, true);
    await pass();
    expect(waiting.value).toMatchObject({ ceiling: tokens(900) });
  });

  test('state the size of the largest LLM call, and at first the mean of an input', async () => {
    const budget = await openBudget(tokens(1_000));
    const holding = budget.open();
    for (const used of [
      { calls: 2 },
      { tokens: 9 },
      { calls: 2, tokens: 60, cost: 4 },
      { calls: 1, tokens: 1 },
    ]) {
      budget.noteInput(used);
    }
    expect(budget.describe(holding)?.callSize).toEqual({ tokens: 30, cost: 2 });

    budget.note(holding, { callSize: { tokens: 50, cost: 1 } });
    expect(budget.describe(holding)?.callSize).toEqual({ tokens: 50, cost: 2 });
  });
});

describe('a ledger that batches share', () => {
  const limit = tokens(1_000);

  async function openTwo() {
    const { connect, tally } = openMemoryLedger();
    const send = vi.fn(connect('first'));
    const first = await openBudget(limit, { send, isShared: true });
    const second = await openBudget(limit, { send: connect('second'), isShared: true });
    const readHeld = () => ['first', 'second'].map((name) => tally.holds[name]?.amount.tokens);
    return { first, second, send, tally, connect, readHeld };
  }

  test('gives each a quarter of what is left, and gets back the rest', async () => {
    const { first, tally, readHeld } = await openTwo();
    expect(readHeld()).toEqual([250, 188]);

    const holding = first.open();
    first.note(holding, { gone: tokens(70) });
    first.close(holding, true);
    await first.giveBack();
    expect([tally.spent.tokens, readHeld()]).toEqual([70, [undefined, 188]]);
  });

  test('grants a call beyond the slice, and the rest only when the others hold nothing', async () => {
    const { first, second } = await openTwo();
    const holding = first.open();
    expect((await ask(first, holding, tokens(700))).value).toMatchObject({ ceiling: tokens(700) });

    const waiting = await ask(first, holding, tokens(5_000), tokens(100));
    await second.giveBack();
    await pass(499);
    first.tick();
    await pass(1);
    expect(waiting).toEqual({});

    first.tick();
    await pass();
    expect(waiting.value).toMatchObject({ ceiling: tokens(1_000) });
  });

  test('keeps a batch waiting for its next input while another holds the budget', async () => {
    const { first, second } = await openTwo();
    first.noteInput(tokens(900));
    const extended = observe(first.extend());
    await pass(500);
    expect([extended.value, first.mayStartInput()]).toEqual([true, false]);

    await second.giveBack();
    expect([await first.extend(), first.mayStartInput()]).toEqual([true, true]);
    first.noteInput(tokens(1_001));
    expect(await first.extend()).toBe(false);
  });

  test('leaves running inputs what they are expected to need', async () => {
    const { first, readHeld } = await openTwo();
    first.noteInput(tokens(500));
    await first.extend();
    first.open();
    await first.renew();
    expect(readHeld()[0]).toBe(500);
  });

  test('gets the slice of a resting batch back, but only when no input runs', async () => {
    const { first, readHeld } = await openTwo();
    first.isResting = () => true;
    const holding = first.open();
    await first.renew();
    expect(readHeld()[0]).toBeGreaterThan(0);

    first.close(holding, true);
    await first.renew();
    expect(readHeld()[0]).toBeUndefined();
  });

  test('is not asked without a pause by a batch that waits for another', async () => {
    const { first } = await openTwo();
    first.noteInput(tokens(900));
    const extended = observe(first.extend());
    await pass(499);
    expect(extended).toEqual({});
  });

  test('gets one request at a time, and no call is granted while that is under way', async () => {
    const ledger = openMemoryLedger().connect('batch');
    const send = vi.fn(ledger);
    const budget = await openBudget(limit, { send, isShared: true });
    await pass(5_000);
    send.mockClear().mockImplementation((request) => sleep(100).then(() => ledger(request)));

    budget.tick();
    const waiting = await ask(budget, budget.open(), tokens(1));
    budget.tick();
    await pass(99);
    expect(waiting).toEqual({});

    await pass(400);
    expect(waiting.value).toMatchObject({ ceiling: tokens(2) });
    expect(send).toHaveBeenCalledOnce();
  });

  test('keeps the leases of running inputs for their batch', async () => {
    const { first, readHeld } = await openTwo();
    await ask(first, first.open(), tokens(700));
    await first.renew();
    expect(readHeld()[0]).toBeGreaterThanOrEqual(700);
  });

  test('is asked twice a second by a batch that cannot start its next input', async () => {
    const { first, second } = await openTwo();
    first.noteInput(tokens(900));
    await second.giveBack();
    await pass(500);
    first.tick();
    await pass();
    expect(first.mayStartInput()).toBe(true);
  });

  test('hears of each batch every five seconds, also of one without a limit', async () => {
    const { send, connect, tally } = await openTwo();
    const own = await openBudget(limit, { send });
    const unlimited = await openBudget({}, { send: connect('third'), isShared: true });
    unlimited.note(unlimited.open(), { gone: tokens(70) });
    send.mockClear();

    const spent = [];
    for (const ms of [4_999, 1]) {
      await pass(ms);
      for (const budget of [own, unlimited]) budget.tick();
      await pass();
      spent.push(tally.spent.tokens ?? 0);
    }
    expect(spent).toEqual([0, 70]);
    expect(send).not.toHaveBeenCalled();
  });

  test('does not let a lease of an earlier runner outlast a lower limit', async () => {
    const { connect } = await openTwo();
    const next = await BatchBudget.adopt({
      limit: tokens(100),
      gone: {},
      send: connect('first'),
      isShared: true,
    });
    next.noteInput(tokens(50));
    expect(countStarts(next)).toBe(2);
  });

  test.each(listSeeds(1, 10))('is spent by four batches, and never passed (seed %i)', async (seed) => {
    const random = createSimRng(seed);
    const { connect, tally } = openMemoryLedger();
    const whole = 20_000 + random.below(20_000);
    let logged = 0;

    async function runInput(budget: BatchBudget): Promise<void> {
      const holding = budget.open();
      let used = 0;
      for (let callCount = 1 + random.below(3); callCount > 0;) {
        const gone = tokens(used);
        const lease = await budget.lease(holding, {
          serial: 1,
          uses: gone,
          needs: tokens(used + 300),
          report: { gone },
        });
        if (lease === 'held') continue;

        const size = Math.min(lease.ceiling.tokens! - used, 1 + random.below(300));
        used += size;
        logged += size;
        callCount -= 1;
        await sleep(random.below(2_000));
      }
      budget.note(holding, { gone: tokens(used) });
      budget.noteInput(budget.close(holding, true));
    }

    async function runBatch(name: string): Promise<void> {
      const send: BatchBudgetInit['send'] = (request) =>
        sleep(random.below(50)).then(() => connect(name)(request));
      const budget = await openBudget(tokens(whole), { send, isShared: true });
      const running = new Set<Promise<unknown>>();
      while (running.size > 0 || budget.mayStartInput() || (await budget.extend())) {
        while (running.size < 8 && budget.mayStartInput()) {
          const input = runInput(budget).then((): unknown => running.delete(input));
          running.add(input);
        }
        await sleep(250);
        budget.tick();
      }
      await budget.giveBack();
    }

    const ended = observe(Promise.all(['a', 'b', 'c', 'd'].map(runBatch)));
    await pass(600_000);
    expect(ended.value).toHaveLength(4);
    expect([tally.spent.tokens, tally.holds]).toEqual([logged, {}]);
    expect(logged).toBeLessThanOrEqual(whole);
    expect(logged).toBeGreaterThan(whole - 900);
  });
});
