/** Undoing, retrying and keeping calls that have not succeeded. */
import { beforeEach, expect, test, vi } from 'vitest';
import { listRecentCalls, readCallHistory } from '../../../apps/workflows/call-history.ts';
import { describeTaskState, QueueLink } from '../../../client/queue/index.ts';
import { defineAgent } from '../../../client.ts';
import { operatorAccess } from '../../../node/permissions/index.ts';
import { createQueueWorld } from '../../node/queues/queue-world.ts';
import { testMesh } from './disk.ts';
import { openShop, order, orders, type Scene } from './shop.ts';

const alone = { nodes: 1, timeLimitMs: 3_600_000 };
const undone = ['mail', 'drain', 'unlock 7', 'undrain'];

beforeEach(() => void vi.spyOn(console, 'warn').mockClear().mockReturnValue());

const patching =
  (rest: Scene): Scene =>
  async (self, act, work) => {
    await act('mail');
    await act('drain', { undo: () => act('undrain') });
    await self.step('lock', () => 7, { undo: (lock) => act(`unlock ${lock}`) });
    return rest(self, act, work);
  };
const waits: [string, Scene][] = [
  ['suspended', (self) => self.approval('Patch?')],
  ['running', (self, act) => self.sleep(30_000).catch(() => act('refused'))],
  ['deaf', () => new Promise(() => undefined)],
];

test.each(waits)(
  'a %s call undoes its steps in reverse, after a cancellation and at its deadline',
  (_how, wait) =>
    testMesh(alone, async (mesh) => {
      const shop = await openShop(mesh, patching(wait));
      for (const state of ['cancelled', 'dead']) {
        const id = await shop.submit({ timeoutMs: 10_000 });
        await mesh.sleep(3_000);
        if (state === 'cancelled') await shop.queue.cancel(id);

        await expect(shop.queue.result(id)).rejects.toMatchObject({ facts: { state } });
        expect(shop.acts.splice(0)).toEqual(undone);
        expect((await shop.readHistory(id))!.steps.slice(0, 3).map((step) => step.state)).toEqual([
          'done',
          'undone',
          'undone',
        ]);
      }
    }),
);

test('a call that succeeds undoes nothing, unless it was cancelled just before its end', () =>
  testMesh(alone, async (mesh) => {
    const shop = await openShop(
      mesh,
      patching(async (_self, _act, { id, key, fencing }) => {
        if (key === 'late' && fencing === 1) await mesh.user.agent.queue(orders).cancel(id);
      }),
    );
    await shop.call();
    expect(shop.acts.splice(0)).toEqual(['mail', 'drain']);
    await shop.untilEnded(await shop.submit({ key: 'late' }));
    expect(shop.acts).toEqual(undone);
  }));

test.each([
  [false, 'release seat'],
  [true, 'release undefined'],
])('a step in flight is undone after its end (crash: %s)', (crashes, expected) =>
  testMesh(alone, async (mesh) => {
    const shop = await openShop(mesh, (self, act) =>
      self.step('book', () => new Promise((done) => setTimeout(done, 8_000, 'seat')), {
        undo: (seat) => act(`release ${seat}`),
      }),
    );
    const id = await shop.submit();
    await mesh.sleep(1_000);
    await shop.queue.cancel(id);
    if (crashes) await shop.deployment.crash(shop.deployment.replicas[0]!);
    await shop.untilEnded(id);
    expect(shop.acts).toEqual([expected]);
  }),
);

test('an undo may wait for a person, and one that fails three times does not stop the others', () =>
  testMesh(alone, async (mesh) => {
    const broken = vi.fn(() => Promise.reject(new Error('stuck')));
    const shop = await openShop(
      mesh,
      patching(async (self, act, { fencing }) => {
        await act('charge', { undo: () => self.approval('Refund?') });
        await act('stick', { undo: broken });
        if (fencing === 1) throw new Error('no patch');
        await act('forward');
      }),
    );
    const id = await shop.submit();
    await mesh.answer('approve');
    await shop.untilEnded(id);

    expect(shop.acts).toEqual(['mail', 'drain', 'charge', 'stick', 'unlock 7', 'undrain']);
    expect(broken).toHaveBeenCalledTimes(3);
    const { state, steps } = (await shop.readHistory(id))!;
    expect([state, steps[4]]).toMatchObject(['failed: no patch', { state: 'not undone', reason: 'stuck' }]);
  }));

test('a retry repeats what was undone or ended the call, and nothing else', () =>
  testMesh(alone, async (mesh) => {
    const ids = new Set<string>();
    let isBroken = true;
    const shop = await openShop(mesh, async (self, act, { key }) => {
      const failIfBroken = (why: string) => isBroken && Promise.reject(new Error(why));
      if (key === 'inner') return failIfBroken('no patch');

      await self.step('card', () => failIfBroken('declined') || act('card')).catch(() => act('invoice'));
      await self.step('drain', ({ id }) => void ids.add(id), { undo: () => act('undrain') });
      await self.call(order, '', { key: 'inner' }).finally(() => act('notify'));
    });
    const id = await shop.submit();
    for (const isFixed of [false, true]) {
      await shop.untilEnded(id);
      expect(describeTaskState(await shop.queue.show(id))).toMatch(/^failed: .*no patch/);
      isBroken = !isFixed;
      await shop.queue.retry(id);
    }

    await shop.untilEnded(id);
    expect(describeTaskState(await shop.queue.show(id))).toBe('done');
    expect([shop.acts, ids.size]).toEqual([['invoice', 'notify', 'undrain', 'undrain'], 3]);
    await expect(shop.queue.retry(id)).rejects.toMatchObject({ code: 'AMP-2004' });
  }));

test('a call is listed while it runs', () =>
  testMesh(alone, async (mesh) => {
    const shop = await openShop(mesh, () => mesh.sleep(20_000));
    const id = await shop.submit();
    await mesh.sleep(5_000);
    expect(await listRecentCalls(shop.asOwner)).toMatchObject([{ task: { id, state: 'working' } }]);
    await shop.untilEnded(id);
  }));

test('a failed call outlasts one without steps, until it is retried or erased', () =>
  testMesh(alone, async (mesh) => {
    const shop = await openShop(mesh, async (_self, act, { key, fencing }) => {
      if (key === 'fine') return;
      await act(key);
      if (fencing === 1) throw new Error('broken');
    });
    const ids = await Promise.all(['fine', 'retried', 'erased', 'kept'].map((key) => shop.submit({ key })));
    const listStates = () => Promise.all(ids.map(async (id) => (await shop.readHistory(id))?.state));
    await mesh.sleep(620_000);
    expect(await Array.fromAsync(shop.queue.list('done'), ({ failureCount }) => failureCount)).toEqual([
      1, 1, 1,
    ]);

    await shop.queue.retry(ids[1]!);
    await shop.untilEnded(ids[1]!);
    await shop.asOwner.call('erase', { key: 'erased' });
    expect(await listStates()).toEqual([undefined, 'done', undefined, 'failed: broken']);
    expect(shop.acts).toHaveLength(3);
  }));

test('a queue’s own retention ends a history, and its steps leave the disk', () => {
  const { world, join } = createQueueWorld({ nodeCount: 1 });
  const worker = join(0, orders, operatorAccess);
  const attempt = { id: 'a', fencing: 1 };
  const hasStep = () =>
    JSON.stringify(world.places[0]!.peer!.keeping.service.machine.disk.scanRows('', '', 100)).includes(
      'RESULT',
    );
  worker.call('add', { tasks: [{ id: 'a', key: 'ada' }] });
  worker.call('claim');
  worker.call('record', { tasks: [{ ...attempt, step: 'one', value: 'RESULT' }] });
  worker.call('finish', { tasks: [{ ...attempt, value: '{"error":{"message":"broken"}}' }] });
  world.run(620_000);
  expect(hasStep()).toBe(true);

  worker.call('configure', { keepMs: 60_000 });
  world.run(5_000);
  expect(hasStep()).toBe(false);
});

test('the caller sees no names or results of steps, and another agent sees nothing', () =>
  testMesh(alone, async (mesh) => {
    const shop = await openShop(mesh, async (self) => void (await self.step('PRIVATE', () => 'PRIVATE')));
    const id = await shop.submit();
    const [other] = await mesh.start(defineAgent({ name: 'other' }));
    const outline = await readCallHistory(new QueueLink(mesh.user.agent, orders), id);
    expect(outline!.steps).toMatchObject([{ kind: 'step', state: 'done' }]);
    expect(JSON.stringify(outline)).not.toContain('PRIVATE');

    const link = new QueueLink(other.agent, orders);
    expect([await readCallHistory(link, id), await listRecentCalls(link)]).toEqual([undefined, []]);
    expect(await listRecentCalls(shop.asOwner)).toHaveLength(1);
    await expect(link.call('retry', { id })).rejects.toMatchObject({ code: 'AMP-2002' });
  }));

test('a cancelled handler without `undo` still cleans up, and learns why its step is refused', () =>
  testMesh(alone, async (mesh) => {
    const shop = await openShop(
      mesh,
      (self, act) => self.sleep(30_000).finally(() => self.traces.deposit('left').then(() => act('undrain'))),
      'warn',
    );
    const id = await shop.submit();
    await mesh.sleep(1_000);
    await shop.queue.cancel(id);
    await mesh.until(() => mesh.user.traces.sense('left'));
    await mesh.until(() => mesh.timeline.some((line) => line.includes('give that one an `undo`')));
    expect(shop.acts).toEqual([]);
  }));
