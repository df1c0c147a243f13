/** The states, steps and queues of thin agents on a real node. `resume.system.test.ts` kills them. */
import { once } from 'node:events';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { defineSkill } from '../../../client.ts';
import { until } from '../../harness/nodes.ts';
import { runCommand } from '../../node/permissions/scene.ts';
import { createStateKey } from './state-key.ts';
import type { Frame, HandlerContext, ThinHandlers } from './thin-client.ts';
import { createThinMesh } from './thin-mesh.ts';

const { mesh, thin, typescript, stopAgents } = createThinMesh();
beforeAll(() => mesh.start());
afterEach(stopAgents);
afterAll(() => mesh.stop());

const { stateKey, onPermit } = createStateKey();
let count = 0;

const skillOf = (name: string, state: Frame = {}) => ({
  name,
  description: `Can ${name}`,
  state: { name, ...state },
});

async function serve(skill: Frame, handlers: ThinHandlers) {
  const worker = await thin(
    { name: `worker-${count++}`, stateKey, skills: [skill] },
    { onPermit, ...handlers },
  );
  const run = (input = '', key = 'ada') =>
    worker.call('call', { skill: skill.name, input, key }, { within: null });
  return { ...worker, run };
}

test('a reply replaces, keeps or deletes the state of its key, and an error keeps it', async () => {
  const { run } = await serve(skillOf('tally', { initial: { n: 0 } }), {
    tally(input, context) {
      const { n } = context.frame.work.state;
      if (input !== 'keep') context.state = { n: n + 1 };
      if (input === 'fail') throw new Error('failed');
      context.deletesState = input === 'delete';
      return `${n}`;
    },
  });

  expect([await run(), await run('keep'), await run('', 'bo')]).toEqual(['0', '1', '0']);
  await expect(run('fail')).rejects.toThrow('failed');
  expect([await run('delete'), await run()]).toEqual(['1', '0']);
});

test('a later version converts the state with `onMigrate`', async () => {
  const first = await serve(skillOf('cart'), {
    cart(_, context) {
      context.state = { count: 2 };
      return '';
    },
  });
  await first.run();
  await first.call('stop');

  const { run } = await serve(skillOf('cart', { version: 2, migrate: true }), {
    onMigrate: ({ state, version }) => ({ items: state.count, from: version }),
    cart: (_, { frame }) => JSON.stringify(frame.work.state),
  });
  expect(JSON.parse(await run())).toEqual({ items: 2, from: 1 });
});

test.each([
  ['AMP-1502', 'a signature of another key', { stateKey, onPermit: createStateKey().onPermit }],
  ['AMP-1502', 'no signature', { stateKey, onPermit: () => undefined }],
  ['AMP-1212', 'the state of another key', createStateKey()],
])('a join is refused with %s for %s', async (code, _, other) => {
  const skill = skillOf('vault');
  await (await serve(skill, { vault: () => '' })).run();
  const join = { name: `other-${count++}`, stateKey: other.stateKey, skills: [skill] };

  await expect(thin(join, { onPermit: other.onPermit })).rejects.toMatchObject({ code });
});

test('a failed step keeps its name and data, and the steps before it are undone in reverse', async () => {
  const ids: Record<string, string> = {};
  const undone: Frame[] = [];
  const { run } = await serve(
    { ...skillOf('trip'), errors: ['Full'] },
    {
      async trip(_, { call }) {
        for (const name of ['flight', 'car', 'hotel']) await call('step', { name, input: 7, undo: true });
      },
      onStep({ name, id }) {
        ids[name] = id;
        if (name === 'hotel') throw Object.assign(new Error('no room'), { name: 'Full', data: { left: 0 } });
        return `${name} booked`;
      },
      onUndo: (step) => void undone.push(step),
    },
  );

  await expect(run()).rejects.toMatchObject({ facts: { name: 'Full', data: { left: 0 } } });
  expect(undone).toMatchObject([
    { name: 'car', input: 7, result: 'car booked', skill: 'trip', key: 'ada' },
    { name: 'flight', result: 'flight booked', stepId: ids.flight },
  ]);
});

test('a race cancels its losers, and its lost sleep suspends nothing', async () => {
  const { run, client } = await serve(skillOf('hurry'), {
    async hurry(_, { call }) {
      const calls = {
        day: { method: 'sleep', value: { ms: 86_400_000 } },
        slow: { method: 'step', value: { name: 'slow' } },
        fast: { method: 'sleep', value: { ms: 20 } },
      };
      return (await call('race', { calls })).winner;
    },
    onStep: (_, { signal }) => once(signal, 'abort'),
  });

  expect(await run()).toBe('fast');
  const step = client.frames.find(({ method }) => method === 'onStep')!;
  expect(client.frames.filter(({ type }) => type === 'call_cancel')).toEqual([
    { type: 'call_cancel', id: step.id },
  ]);
});

test('an approval in a race suspends the run, which then replays its steps', async () => {
  const events: string[] = [];
  const { run, client } = await serve(skillOf('refund'), {
    async refund(_, { call }) {
      events.push('start');
      await call('step', { name: 'check' });
      const calls = {
        answer: { method: 'approval', value: { question: 'Refund it?' } },
        late: { method: 'sleep', value: { ms: 86_400_000 } },
      };
      return JSON.stringify(await call('race', { calls }));
    },
    onStep: ({ name }) => void events.push(name),
  });

  const result = run();
  const list = async () => JSON.parse((await runCommand(mesh.nodes[0]!, 'approvals', '--json')).text);
  await until(async () => (await list()).length > 0);
  const [{ id }] = await list();
  await runCommand(mesh.nodes[0]!, 'approvals', 'approve', id);

  expect(JSON.parse(await result)).toMatchObject({ winner: 'answer', value: { isApproved: true } });
  expect(events).toEqual(['start', 'check', 'start']);
  expect(client.frames).toContainEqual(expect.objectContaining({ type: 'call_cancel', isSuspended: true }));
});

test('while a durable run is open, every call must say whose it is', async () => {
  const topic = { subject: 'db', predicate: 'state', value: 1 };
  const worker = await serve(skillOf('note'), {
    note: () => worker.call('graph.set', topic).catch(({ code }) => code),
  });

  expect(await worker.run()).toBe('AMP-1502');
});

test('a thin agent adds, serves and awaits tasks, and `isFinal` ends their tries', async () => {
  const attempts: Frame[] = [];
  function onTask(value: string, { frame }: HandlerContext): string {
    attempts.push([value, frame.task.attempt]);
    if (value === 'bad') throw Object.assign(new Error('no address'), { isFinal: true });
    return `sent ${value}`;
  }
  const { call } = await thin({ name: 'mailer', queues: [{ name: 'mail' }] }, { onTask });
  const other = (await typescript({ name: 'shop' })).agent.queue('mail');

  expect(await other.result(await other.add('news'))).toBe('sent news');
  const id = await call('queue.add', { queue: 'mail', value: 'bad' });
  await expect(call('queue.result', { queue: 'mail', id })).rejects.toMatchObject({ code: 'AMP-2003' });
  expect(await call('queue.show', { queue: 'mail', id })).toMatchObject({ state: 'dead' });
  expect(attempts).toEqual([
    ['news', 1],
    ['bad', 1],
  ]);
});

test('adding the same id again creates no second task', async () => {
  const { call } = await thin({ name: 'clerk' });
  const add = () => call('queue.add', { queue: 'orders', value: 1, id: 'order-1' });
  expect([await add(), await add()]).toEqual(['order-1', 'order-1']);
});

test('`stop` waits for a running task', async () => {
  const began = Promise.withResolvers<void>();
  const released = Promise.withResolvers<string>();
  function onTask(): Promise<string> {
    began.resolve();
    return released.promise;
  }
  const worker = await thin({ name: 'printer', queues: [{ name: 'pages' }] }, { onTask });
  const { call } = await thin({ name: 'office' });
  const id = await call('queue.add', { queue: 'pages', value: 1 });

  await began.promise;
  const stopped = worker.call('stop');
  await worker.call('traces.sense', { prefix: 'none' });
  released.resolve('printed');
  await stopped;
  expect(await call('queue.result', { queue: 'pages', id })).toBe('printed');
});

test('a TypeScript caller reads the live stream of a thin skill with state', async () => {
  const skill = { ...skillOf('spell'), stream: true, live: true } as const;
  await serve(skill, {
    async spell(input, { call }) {
      for (const item of input) await call('emit', { item });
    },
  });
  const reader = await typescript({ name: 'reader' });

  expect(await Array.fromAsync(reader.stream(defineSkill(skill), 'ab', { key: 'k' }))).toEqual(['a', 'b']);
});
