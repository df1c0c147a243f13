/** What the parts of a coalition leave behind: records, ratings and a space. */
import { defineAgent, defineSkill, openMemory, type Self, type SkillWork } from 'ampmesh/client';
import { type TestMesh, testMesh } from 'ampmesh/testing';
import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { queueLimits } from '../../../protocol/queue/requests.ts';

const pack = defineSkill({ name: 'pack', description: 'Packs a parcel' });
const ship = defineSkill({ name: 'ship', description: 'Ships an order', state: { name: 'orders' } });
const times = <Item>(length: number, make: (at: number) => Item) =>
  Array.from({ length }, (_, at) => make(at));
const hire = (self: Self, inputs: readonly string[], more = {}) =>
  self.formCoalition({
    goal: 'Pack',
    parts: Object.fromEntries(inputs.map((input) => [input, pack.with(input)])),
    ...more,
  });

afterEach(() => void vi.restoreAllMocks());

function limitRecords(limits: Partial<Record<keyof typeof queueLimits, number>>): void {
  const released = { ...queueLimits };
  Object.assign(queueLimits, limits);
  onTestFinished(() => void Object.assign(queueLimits, released));
}

/** Runs `handler` as a durable run, and crashes its replica once `isReady` holds. */
async function crashDuring(
  mesh: TestMesh,
  handler: (self: Self) => Promise<unknown>,
  isReady: () => unknown,
) {
  const skill = ship.handle((_, self) => handler(self).then(() => 'shipped'));
  const pool = await mesh.deploy(defineAgent({ name: 'shop', skills: [skill] }), { replicas: [1] });
  const shipped = mesh.user.call(ship, '', { key: 'a', timeoutMs: 300_000 });

  await mesh.until(isReady);
  await mesh.sleep(1_000);
  await pool.crash(pool.replicas[0]!);
  expect(await shipped).toBe('shipped');
}

test('parts never use up the records of a run, and are deleted when their coalition has succeeded', async () => {
  limitRecords({ recordsMax: 10, innerRecordsMax: 12 });
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => undefined);
  const runs: string[] = [];
  let paidCount = 0;

  await testMesh({ nodes: 2 }, async (mesh) => {
    const handler = pack.handle(async (input, self) => {
      if (runs.push(input) === 32) await self.sleep(10_000);
      return input;
    });
    await mesh.startOn(0, defineAgent({ name: 'packer', skills: [handler] }));

    async function run(self: Self): Promise<void> {
      for (const round of 'abc') {
        await hire(
          self,
          times(8, (at) => round + at),
        );
      }
      await self.step('pay', () => ++paidCount);
      await hire(
        self,
        times(8, (at) => `d${at}`),
      );
    }
    await crashDuring(mesh, run, () => runs.length === 32);
  });

  expect([paidCount, runs.length]).toEqual([1, 33]);
  expect(warn.mock.calls.join()).not.toContain('at most');
});

test('beyond the limit of recorded parts, a run warns, and still records its steps', async () => {
  limitRecords({ innerRecordsMax: 3 });
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => undefined);
  let paidCount = 0;

  await testMesh({ nodes: 2 }, async (mesh) => {
    await mesh.startOn(0, defineAgent({ name: 'packer', skills: [pack.handle((input) => input)] }));

    async function run(self: Self): Promise<void> {
      await hire(self, times(6, String));
      await self.step('pay', () => ++paidCount);
      await self.sleep(10_000);
    }
    await crashDuring(mesh, run, () => paidCount);
  });

  expect(paidCount).toBe(1);
  expect(warn.mock.calls.join()).toContain('keeps at most');
});

test('an input at which everybody fails costs nobody reputation', async () => {
  await testMesh({ nodes: 2 }, async (mesh) => {
    const handler = pack.handle((input) => (input === 'bad' ? Promise.reject(new Error('torn')) : input));
    const packer = (name: string, bid: number) => defineAgent({ name, skills: [handler], onBid: () => bid });
    await mesh.startOn(1, ...times(3, (at) => packer(`old${at}`, 0.8)));

    await expect(hire(mesh.user, ['bad'])).rejects.toMatchObject({ code: 'AMP-1407' });
    await mesh.sleep(120_000);
    await mesh.startOn(1, packer('new', 0.6));
    expect((await hire(mesh.user, ['good'])).workers.good).toMatch(/^old/);
  });
});

test('an error of `onPart` cancels the other parts, and reaches the requester', async () => {
  await testMesh({ nodes: 2 }, async (mesh) => {
    const ends: string[] = [];
    const handler = pack.handle(async (input, self) => {
      await self.sleep(input === 'slow' ? 20_000 : 0);
      ends.push(input);
      return input;
    });
    await mesh.startOn(1, defineAgent({ name: 'packer', skills: [handler] }));

    const onPart = (part: object) => Promise.reject(new RangeError(JSON.stringify(part)));
    const error = new RangeError('{"key":"quick","worker":"packer","result":"quick"}');
    await expect(hire(mesh.user, ['quick', 'slow'], { onPart })).rejects.toThrow(error);
    await mesh.sleep(30_000);
    expect(ends).toEqual(['quick']);
  });
});

type Handler = (input: string, self: Self, work: SkillWork) => Promise<string>;
/** The source text of the result has neither three parameters nor the word that the fallback looks for. */
const wrap =
  (handler: Handler): Handler =>
  (...given) =>
    handler(...given);

test('a wrapped handler can write to the space in its first part', async () => {
  await testMesh({ nodes: 2 }, async (mesh) => {
    const note = wrap((text, self, { space }) =>
      openMemory(self.agent, space!.id).claim({ type: 'fact', text }),
    );
    await mesh.startOn(1, defineAgent({ name: 'packer', skills: [pack.handle(note)] }));
    expect((await hire(mesh.user, ['box'])).workers).toEqual({ box: 'packer' });
  });
});

test('with `space: true`, a handler starts as a member beside all other winners', async () => {
  await testMesh(async (mesh) => {
    const label = defineSkill({ name: 'label', description: 'Labels a parcel' });
    const count = wrap(async (_, __, { space }) => `${space!.members().length}`);
    await mesh.startOn(1, defineAgent({ name: 'packer', skills: [pack.handle(count, { space: true })] }));
    await mesh.startOn(2, defineAgent({ name: 'printer', skills: [label.handle(() => 'done')] }));

    const parts = { packed: pack.with(''), labelled: label.with('') };
    expect((await mesh.user.formCoalition({ goal: 'Ship', parts })).results.packed).toBe('3');
  });
});

test('the only agent with a skill learns that it does not bid for its own parts', async () => {
  await testMesh({ nodes: 1 }, async (mesh) => {
    const [packer] = await mesh.start(defineAgent({ name: 'packer', skills: [pack.handle(() => '')] }));
    await expect(hire(packer, ['box'])).rejects.toThrow(/AMP-1406.*nor bids for its own parts/);
  });
});
