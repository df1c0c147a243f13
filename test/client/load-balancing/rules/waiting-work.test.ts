/** Which work leaves the queue of a busy agent, in a whole mesh. */
import { expect, test } from 'vitest';
import {
  connectAgent,
  createAgentKey,
  defineAgent,
  defineSkill,
  getDone,
  requestTask,
  type Self,
  serveTasks,
} from '../../../../client.ts';
import { hour, play, range, report, type Scene } from '../scene.ts';

const oneNode = { nodes: 1 };
const worker = (scene: Scene, name: string) =>
  defineAgent({ name, concurrency: 1, skills: [report.handle(scene.work())] });

/** Starts the agent `busy`, whose only place is taken for 20 s. */
async function occupy(scene: Scene): Promise<void> {
  const { mesh } = scene;
  await mesh.start(worker(scene, 'busy'));
  void mesh.user.call(report, '20000', hour);
  await mesh.until(() => scene.runs.length === 1);
}

test.each([
  ['a call', 'idle', (user: Self) => user.call(report, '1', hour)],
  ['a durable call', 'idle', (user: Self) => user.call(report, '1', { ...hour, durable: true })],
  ['a call to one agent', 'busy', (user: Self) => user.call(report, '1', { ...hour, to: 'busy' })],
  [
    'a task for a capability',
    'idle',
    (user: Self) => getDone(user.agent, { capability: report.description }, '1'),
  ],
])('%s that waits when a replica is added runs once, at the %s one', (_name, by, send) =>
  play(oneNode, async (scene, mesh) => {
    await occupy(scene);
    const sent = send(mesh.user);
    await mesh.sleep(2_000);
    await mesh.start(worker(scene, 'idle'));

    await Promise.all([sent, mesh.sleep(30_000)]);
    expect(scene.runs.slice(1)).toEqual([{ by, input: '1' }]);
  }),
);

test('a broken replica fails a single call of a backlog', () =>
  play(oneNode, async (scene, mesh) => {
    await occupy(scene);
    const ends = Promise.allSettled([...'12345'].map((input) => mesh.user.call(report, input, hour)));
    await mesh.sleep(2_000);
    const skills = [report.handle(() => Promise.reject(new Error('broken')))];
    await mesh.start(defineAgent({ name: 'broken', skills }));

    expect((await ends).filter(({ status }) => status === 'rejected')).toHaveLength(1);
  }));

test('a broken replica fails a single call, even if the calls have been short so far', () =>
  play(oneNode, async (scene, mesh) => {
    await mesh.start(worker(scene, 'busy'));
    await mesh.user.call(report, '10', hour);
    const inputs = ['20000', ...range(40, () => '10')];
    const ends = Promise.allSettled(inputs.map((input) => mesh.user.call(report, input, hour)));
    await mesh.sleep(2_000);
    const skills = [report.handle(() => Promise.reject(new Error('broken')))];
    await mesh.start(defineAgent({ name: 'broken', skills }));

    expect((await ends).filter(({ status }) => status === 'rejected')).toHaveLength(1);
  }));

test('work does not move to a replica with another rule for LLMs', () =>
  play(oneNode, async (scene, mesh) => {
    await occupy(scene);
    const sent = mesh.user.call(report, '1', hour);
    await mesh.sleep(2_000);
    const strict = defineSkill({ name: report.name, description: report.description, llm: 'hide' });
    await mesh.start(defineAgent({ name: 'strict', skills: [strict.handle(scene.work())] }));

    await sent;
    expect(scene.counts).toEqual({ busy: 2 });
  }));

test('a stop fails the running task, and declines the waiting one', () =>
  play(oneNode, async (_scene, mesh) => {
    const agent = await connectAgent({ name: 'plain', key: await createAgentKey(), nodes: mesh.addresses });
    const service = serveTasks(agent, () => new Promise(() => undefined), { concurrencyMax: 1 });
    const ends = Promise.allSettled(
      ['one', 'two'].map((text) => requestTask(mesh.user.agent, agent.did, text)),
    );
    await mesh.until(() => service.waitingCount === 1);
    service.stop();

    expect(await ends).toMatchObject([
      { reason: { facts: { type: 'failure' } } },
      { reason: { facts: { type: 'decline', refusal: { kind: 'stopping' } } } },
    ]);
    await agent.close();
  }));
