/** Failures that are no fault of a queue's task or worker. `python/tests/test_queue_failures.py` has the same cases. */
import { expect, test } from 'vitest';
import { serveAsSkill } from '../../../client/define/serving/serve-as-skill.ts';
import { truncationNote } from '../../../client/work/index.ts';
import { AmpError } from '../../../client.ts';
import { agent, inMesh, keyed, minute, range, skill } from '../../client/requests/rig.ts';

const analyse = keyed('analyse');
const failing = analyse.handle(() => Promise.reject(new Error('no data')));

test('a repeated idempotency key says that its failure is a repetition, and how to retry it', () =>
  inMesh(async (mesh) => {
    await mesh.start(agent('analyst', failing));
    const call = () =>
      mesh.user.call(analyse, '', { key: 'acme', idempotencyKey: 'night' }).then(undefined, (error) => error);

    expect((await call()).message).not.toContain('retry');
    const { message, facts } = await call();
    const [stored] = await Array.fromAsync(mesh.user.agent.queue('@state.analyse').list('done'));
    expect(facts).toMatchObject({ outcome: 'failed', reason: 'no data', repeats: stored!.id });
    expect(message).toMatch(new RegExp(`no data.*repeats.*ampmesh run retry ${stored!.id}`));
  }));

test.for([
  ['one stored failure', 0, () => 'same'],
  ['new failures', 1, (id: string, attempt: number) => `${id} ${attempt}`],
] as const)('after %s, %i workers of a queue count as failing', ([, failingCount, chooseKey]) =>
  inMesh(async (mesh) => {
    const [, worker, other] = await mesh.start(agent('analyst', failing), agent('worker'), agent('other'));
    worker!.agent
      .queue('nightly')
      .serve(({ id, attempt }) =>
        worker!.call(analyse, '', { key: 'acme', idempotencyKey: chooseKey(id, attempt) }),
      );
    const queue = mesh.user.agent.queue('nightly');
    await queue.configure({ tries: 1 });
    for (const at of range(8)) await Promise.allSettled([queue.result(await queue.add(at))]);
    other!.agent.queue('nightly').serve(() => 'done');
    await mesh.sleep(1_000);

    const { dead, avoided = [] } = await queue.stats();
    expect([dead, avoided.length]).toEqual([8, failingCount]);
    expect(worker!.agent.work.report()[0]!.failed).toBe(failingCount === 0 ? 1 : 8);
  }),
);

test.for([
  ['The common', { done: 8, dead: 0 }],
  ['Your', { done: 0, dead: 8 }],
] as const)('if "%s budget" of a model is spent for two hours, the tasks end as %o', ([whose, ends]) => {
  let isSpent = true;
  let refusedCount = 0;
  function llm(): string {
    if (!isSpent) return 'ok';
    refusedCount += 1;
    const cause = { fault: 'account', isCommon: whose === 'The common' };
    throw new AmpError('AMP-2704', 'The budget of $1 a day is spent.', { cause });
  }

  return inMesh(
    async (mesh) => {
      const [worker] = await mesh.start(agent('worker'));
      worker!.agent.queue('nightly').serve(() => worker!.llm('Hello'), { onProblem: () => undefined });
      const queue = mesh.user.agent.queue('nightly');
      for (const at of range(8)) await queue.add(at);

      await mesh.sleep(120 * minute);
      expect(refusedCount).toBeLessThanOrEqual(121);
      isSpent = false;
      await mesh.sleep(2 * minute);
      expect(await queue.stats()).toMatchObject(ends);
    },
    { llm, nodes: 1 },
  );
});

test('the call of an LLM agent fails if its answer was cut off, and carries the beginning', () =>
  inMesh(async (mesh) => {
    const [poet] = await mesh.start(agent('poet'));
    const work = ({ content }: { content: unknown }) =>
      content === 'long' ? `Roses are\n\n${truncationNote}` : 'Roses are red.';
    serveAsSkill(poet!.agent, { work }, { description: 'Writes', warn: () => undefined }).announce();

    expect(await mesh.user.call(skill('poet'), 'short')).toBe('Roses are red.');
    await expect(mesh.user.call(skill('poet'), 'long')).rejects.toMatchObject({
      facts: { outcome: 'failed', data: 'Roses are' },
    });
  }));
