/** Agents that outlive their node keep their work and receive no spurious errors. */
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { readWorkOf, rejoinSpace } from '../../../apps/jobs/detached/job-checkpoint.ts';
import { connectSpace } from '../../../client/space/index.ts';
import { connectAgent, createAgentKey, openJobs, requestTask, runExpert } from '../../../client.ts';
import { openSqliteStore } from '../../../node/adapters/sqlite-store.ts';
import { JobJournal } from '../../../node/observability/job-journal.ts';
import type { Members } from '../../../protocol/records.ts';
import { runDetachedWork } from '../../../server/job-runner.ts';
import { nodesInProcess, until } from '../../harness/nodes.ts';
import { isLong } from '../../tiers.ts';
import { runCommand } from '../permissions/scene.ts';
import { stepCapability, stepExpert } from './step-expert.ts';

function openMesh() {
  const mesh = nodesInProcess();
  onTestFinished(() => mesh.stop());
  return mesh;
}

test.runIf(isLong)(
  'an LLM call resumes after the loss of the node with the job runner and the whole team',
  async () => {
    const mesh = openMesh();
    await mesh.startSome(3);
    await until(() => mesh.nodes.every((node) => node.peer.peers().length === 2));
    const expert = await connectAgent({
      nodes: mesh.nodes.map(({ agentUrl, token }) => ({ url: agentUrl, token })),
      name: 'white',
      key: await createAgentKey(),
      capabilities: stepCapability,
    });
    onTestFinished(() => expert.close());
    const thought = Promise.withResolvers<string>();
    let callCount = 0;
    runExpert(
      expert,
      stepExpert('white', 2, () => (++callCount === 1 ? 'one' : thought.promise)),
    );
    const jobs = openJobs(await mesh.attach(2, 'reader'));
    const { id } = await jobs.start({ query: 'Count sheep' });
    const stopFirst = runDetachedWork(mesh.nodes[0]!, 'first');
    await until(async () => (await jobs.show(id)).checkpoints.at(-1)?.label === 'some of white');
    await stopFirst();
    await mesh.nodes[0]!.stop();
    const stopSecond = runDetachedWork(mesh.nodes[2]!, 'second');
    await until(async () => (await jobs.show(id)).checkpoints.at(-1)?.fencing === 2);
    thought.resolve('two');
    expect(await jobs.result(id)).toMatchObject({
      end: 'complete',
      contributions: [{ content: 'The white were counted: one two' }],
    });
    expect(callCount).toBe(2);

    // What the pages of the two carriers show at their next start.
    await stopSecond();
    await mesh.nodes[2]!.stop();
    for (const [at, how] of [
      [0, 'moved'],
      [2, 'complete'],
    ] as const) {
      const store = openSqliteStore({ file: join(dirname(mesh.nodes[at]!.tokenFile!), 'node.sqlite') });
      onTestFinished(() => store.close());
      const shown = new JobJournal(store, Date.now, () => undefined).list();
      expect(shown).toMatchObject([{ detached: id, isAskedHere: true, end: { how } }]);
    }
  },
);

test("an old copy of the team's space does not set a job back, and a newer one stands", async () => {
  const mesh = openMesh();
  await mesh.start();
  const asker = await mesh.attach(0, 'asker');
  const member = await mesh.attach(0, 'member');
  const told = new Promise<Members>((resolve) => asker.on('members', resolve));
  const { space } = await connectSpace(asker, [member.did], { goal: 'Count sheep', awaited: [] });
  const inState = (state: string) => ['white', 'black'].map((part) => ({ part, state }));
  for (const saved of inState('of the space')) {
    await space.post({ type: 'progress', task: space.id, fencing: 0, content: { saved } });
  }
  const work = readWorkOf(space);
  const savedAt = [work.savedAt![0]! + 1, work.savedAt![1]! - 1];
  const head = { format: 1, key: '', ask: '', members: await told, offers: [] };
  const again = await rejoinSpace(asker, { ...head, ...work, saved: inState('of the checkpoint'), savedAt });
  expect(readWorkOf(again!).saved).toEqual([
    { part: 'white', state: 'of the checkpoint' },
    { part: 'black', state: 'of the space' },
  ]);
});

test('an agent without a key says its messages again after a restart, and that is no error', async () => {
  const mesh = openMesh();
  const node = await mesh.start();
  const writer = await mesh.host(0, 'writer', []);
  const away = await mesh.attach(0, 'away');
  away.close();
  const codes: string[] = [];
  writer.on('error', ({ code }) => codes.push(code));
  const message = { type: 'proposal', to: away.did, content: 'once' } as const;
  const id = await writer.send(message);
  await node.stop();
  await mesh.restart(0, { port: Number(new URL(node.httpUrl).port) });
  await writer.send(message);
  expect(codes).toEqual([]);
  expect(await writer.send({ ...message, id })).toBe(id);
  await expect(writer.send({ ...message, id, content: 'other' })).rejects.toMatchObject({ code: 'AMP-1013' });
  await expect(requestTask(writer, away.did, JSON.parse('7'))).rejects.toThrow('a string or an object');
});

test('a program that only watches errors hears that its agent has given up', async () => {
  const node = await openMesh().start();
  const nodes = [{ url: node.agentUrl, token: node.token }];
  const agent = await connectAgent({ nodes, name: 'brief', key: await createAgentKey(), reconnectMs: 100 });
  const heard = new Promise((resolve) => agent.on('error', resolve));
  await node.stop();
  expect(await heard).toMatchObject({ code: 'AMP-1503' });
});

test('the doctor waits for as many peers as a script expects', async () => {
  const mesh = openMesh();
  const checked = runCommand(await mesh.start(), 'doctor', '--peers', '2');
  await mesh.startSome(2);
  expect(await checked).toMatchObject({
    code: 0,
    text: expect.stringContaining('connected to 2 other nodes'),
  });
});
