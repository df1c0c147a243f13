/** Agents that outlive their node keep their work, and hear no errors that are none. */
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { carryJobsAt } from '../../cli/jobs/carry-at-node.ts';
import { connectAgent, createAgentKey, openJobs, requestTask, runExpert } from '../../client/index.ts';
import { openSqliteStore } from '../../node/adapters/sqlite-store.ts';
import { JobJournal } from '../../node/insight/job-journal.ts';
import { nodesInProcess, until } from '../harness/nodes.ts';
import { stepCapability, stepExpert } from './step-expert.ts';

function openMesh() {
  const mesh = nodesInProcess();
  onTestFinished(() => mesh.stop());
  return mesh;
}

test('a call under way goes on when one node had the carrier and the whole team', async () => {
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
  const stopFirst = carryJobsAt(mesh.nodes[0]!, 'first');
  await until(async () => (await jobs.show(id)).checkpoints.at(-1)?.label === 'some of white');
  await stopFirst();
  await mesh.nodes[0]!.stop();
  onTestFinished(carryJobsAt(mesh.nodes[2]!, 'second'));
  await until(async () => (await jobs.show(id)).checkpoints.at(-1)?.fencing === 2);
  thought.resolve('two');
  expect(await jobs.result(id)).toMatchObject({
    end: 'complete',
    contributions: [{ content: 'The white were counted: one two' }],
  });
  expect(callCount).toBe(2);

  // What the lost node's page shows when it is back.
  const store = openSqliteStore({ file: join(dirname(mesh.nodes[0]!.tokenFile!), 'node.sqlite') });
  onTestFinished(() => store.close());
  expect(new JobJournal(store, Date.now, () => undefined).list()).toMatchObject([
    { detached: id, end: { how: 'moved' } },
  ]);
}, 90_000);

test('an agent without a key says its letters again after a restart, and that is no error', async () => {
  const mesh = openMesh();
  const node = await mesh.start();
  const [writer, away] = [await mesh.host(0, 'writer', []), await mesh.attach(0, 'away')];
  away.close();
  const codes: string[] = [];
  writer.on('error', ({ code }) => codes.push(code));
  const letter = { type: 'proposal', to: away.did, content: 'once' } as const;
  const id = await writer.send(letter);
  await node.stop();
  await mesh.restart(0, { port: Number(new URL(node.httpUrl).port) });
  await writer.send(letter);
  expect(codes).toEqual([]);
  expect(await writer.send({ ...letter, id })).toBe(id);
  await expect(writer.send({ ...letter, id, content: 'other' })).rejects.toMatchObject({ code: 'AMP-1013' });
  await expect(requestTask(writer, away.did, JSON.parse('7'))).rejects.toThrow('a text or an object');
});
