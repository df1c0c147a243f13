/** Detached jobs over three real nodes in this process; `kills.test.ts` has the same with `kill -9`. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { carryJobsAt } from '../../cli/jobs/carry-at-node.ts';
import { composeAnswer, createAgentKey, openJobs, runExpert } from '../../client/index.ts';
import { nodesInProcess, until } from '../harness/nodes.ts';
import { stepCapability, stepExpert } from './step-expert.ts';

const mesh = nodesInProcess();
beforeAll(async () => {
  await mesh.startSome(3);
  await until(() => mesh.nodes.every((node) => node.peer.peers().length === 2));
}, 120_000);
afterAll(() => mesh.stop());

test('a job outlives its asker, its node and its carrier, and goes on from a checkpoint after a rollback', async () => {
  const owner = await createAgentKey();
  const moved = Promise.withResolvers<void>();
  let [whiteCount, blackCount] = [0, 0];
  runExpert(
    await mesh.attach(1, 'white', stepCapability),
    stepExpert('white', 1, () => `w${++whiteCount}`),
  );
  const countBlack = async (at: number) => {
    const said = `b${++blackCount}`;
    return at === 0 ? said : moved.promise.then(() => said);
  };
  runExpert(await mesh.attach(2, 'black', stepCapability), stepExpert('black', 2, countBlack));
  const asker = await mesh.attach(0, 'asker');
  const files = [await asker.blobs.put('a.txt', 'text/plain', new TextEncoder().encode('On the hill. '))];
  const { id, keeperCount } = await openJobs(asker, { owner }).start({
    query: 'Count sheep',
    files,
    budget: { calls: 99 },
  });
  expect(keeperCount).toBe(3);
  const stopFirst = carryJobsAt(mesh.nodes[0]!, 'first');

  const reader = await mesh.attach(2, 'reader');
  const jobs = openJobs(reader, { owner });
  const findHalfway = async () =>
    (await jobs.show(id)).checkpoints.find(({ label }) => label === 'white, some of black');
  await until(async () => (await findHalfway()) !== undefined);
  await stopFirst();
  await mesh.nodes[0]!.stop();
  const stopSecond = carryJobsAt(mesh.nodes[1]!, 'second');
  await until(async () => (await jobs.show(id)).lease?.name === 'second');
  moved.resolve();
  const result = await jobs.result(id);
  expect(result.end).toBe('complete');
  expect(
    composeAnswer(result)
      .parts.map(({ text }) => text)
      .sort(),
  ).toEqual(['On the hill. The black were counted: b1 b2', 'On the hill. The white were counted: w1']);
  const lines: string[] = [];
  await jobs.follow(id, ({ text }) => lines.push(text));
  expect(lines.join()).not.toContain('new team');

  await jobs.rollback(id, (await findHalfway())!.number);
  const again = (await jobs.result(id)).contributions.map(
    ({ authorName, content }) => `${authorName}${String(content).split(':')[1]}`,
  );
  expect(again.sort()).toEqual(['black b1 b3', 'white w1']);

  await expect(openJobs(reader).show(id)).rejects.toMatchObject({ code: 'AMP-2002' });
  expect([await openJobs(reader).list(), await jobs.list()]).toMatchObject([[], [{ id }]]);
  await expect(reader.queue('@jobs').serve(() => 1).ended).rejects.toMatchObject({ code: 'AMP-1212' });
  await stopSecond();
}, 120_000);
