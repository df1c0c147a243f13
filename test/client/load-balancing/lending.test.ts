/** Who may run while a handler waits for a broadcast or a stream. */
import { expect, test } from 'vitest';
import { agent, inMesh, outcome, pause, range, skill, streamSkill } from '../requests/rig.ts';

const buy = skill('buy');
const pay = skill('pay');
const list = streamSkill('list');

const listing = (count: number) =>
  list.handle(async function* () {
    yield* range(count).map(String);
  });

test('one place guards a balance around a broadcast, and a listener can still call back', () =>
  inMesh(async (mesh) => {
    let balance = 100;
    const look = skill('look');
    const seller = agent('seller', [], {
      async onBroadcast(_, self) {
        const offer = await self.call(look, '');
        await pause(1_000);
        return { offer, confidence: 1 };
      },
    });
    const buying = buy.handle(async (_, self) => {
      const seen = balance;
      const [first] = await self.broadcast('Who sells planks?');
      balance = seen - 30;
      return String(first?.offer);
    });
    const paying = pay.handle(() => {
      balance += 50;
      return '';
    });
    await mesh.start(seller, agent('buyer', [buying, paying, look.handle(() => 'oak')], { concurrency: 1 }));

    const [bought] = await Promise.all([
      mesh.user.call(buy, ''),
      pause(500).then(() => mesh.user.call(pay, '')),
    ]);
    expect({ bought, balance }).toEqual({ bought: 'oak', balance: 120 });
  }));

test('one place guards a table while a slow reader streams it', () =>
  inMesh(async (mesh) => {
    const rows = range(40).map(() => 10);
    const exporting = list.handle(async function* () {
      for (const at of rows.keys()) yield String(rows[at]);
    });
    const moving = pay.handle(() => {
      rows[0]! -= 5;
      rows[39]! += 5;
      return '';
    });
    const [, teller] = await mesh.start(
      agent('bank', [exporting, moving], { concurrency: 1 }),
      agent('teller'),
    );

    const moved = pause(300).then(() => teller.call(pay, ''));
    let sum = 0;
    for await (const item of mesh.user.stream(list, '')) {
      sum += Number(item);
      await pause(100);
    }
    await moved;
    expect(sum).toBe(400);
  }));

test('the reader of a stream can call back through a third agent', () =>
  inMesh(async (mesh) => {
    const relay = buy.handle((text, self) => self.call(pay, text));
    await mesh.start(
      agent('store', [listing(40), pay.handle(String)], { concurrency: 1 }),
      agent('auditor', relay),
    );

    const checked: string[] = [];
    for await (const item of mesh.user.stream(list, '')) checked.push(await mesh.user.call(buy, item));
    expect(checked).toHaveLength(40);
  }));

test('a second stream inside the loop gets a free place, or an error that names the paused one', () =>
  inMesh(async (mesh) => {
    async function walk(to: string): Promise<void> {
      for await (const _ of mesh.user.stream(list, '', { to })) {
        await Array.fromAsync(mesh.user.stream(list, '', { to, timeoutMs: 10_000 }));
        break;
      }
    }
    await mesh.start(
      ...[1, 2].map((concurrency) => agent(`store${concurrency}`, listing(40), { concurrency })),
    );

    await walk('store2');
    await expect(walk('store1')).rejects.toThrow('a paused stream holds the place');
  }));

test.each([
  { options: {}, callCount: 120, doneMin: 120, peak: 120 },
  { options: { concurrency: 2 }, callCount: 20, doneMin: 10, peak: 2 },
])('$callCount slow loops over streams, with $options', ({ options, callCount, doneMin, peak }) =>
  inMesh(async (mesh) => {
    const bodies = { count: 0, peak: 0 };
    const reading = buy.handle(async (text, self) => {
      for await (const _ of self.stream(list, text)) {
        bodies.peak = Math.max(bodies.peak, ++bodies.count);
        await pause(1_000);
        bodies.count--;
      }
      return 'ok';
    });
    await mesh.start(agent('source', listing(10)), agent('relay', reading, options));

    const ends = await Promise.all(range(callCount).map(() => outcome(mesh.user.call(buy, ''))));
    expect(ends.filter((end) => end === 'ok').length).toBeGreaterThanOrEqual(doneMin);
    expect(bodies.peak).toBe(peak);
  }),
);
