/** One way of doing work for all ways of giving it, between agents on two nodes in virtual time. */
import { describe, expect, test } from 'vitest';
import {
  type Agent,
  callForProposals,
  createMemoryStore,
  type Delivered,
  formCoalition,
  requestTask,
  serveHandoffs,
  serveWork,
  type Work,
} from '../../../client.ts';
import type { MessageId } from '../../../protocol/brand.ts';
import { createMessageId } from '../../../protocol/message-id.ts';
import { type Attach, onVirtualNodes } from '../../harness/virtual-nodes.ts';

let attachTo: Attach;
let asker: Agent;
const makeId = (): MessageId =>
  createMessageId(Date.now(), { bytes: (count) => crypto.getRandomValues(new Uint8Array(count)) });
const times = { bidMs: 1_500, leaseMs: 3_000, endMs: 20_000 };
const skills = ['add up numbers'];

/** Gives the test two new nodes, with the requester on the first. */
function testOnMesh(name: string, play: () => Promise<void>): void {
  test(name, () =>
    onVirtualNodes(2, async (attach) => {
      attachTo = attach;
      asker = await attach(0, 'asker');
      await play();
    }),
  );
}

const attach = (name: string, text = 'Adds up numbers of any kind') => attachTo(1, name, [{ text }]);
const sum = (content: Work['content']) =>
  String(content)
    .match(/\d+/g)!
    .reduce((total, digits) => total + Number(digits), 0);

/** Hands off a task and returns the reply. */
async function handOff(from: Agent, to: Agent, content: string): Promise<Delivered> {
  const task = makeId();
  const back = new Promise<Delivered>((resolve) => {
    from.on('message', (message) => message.type === 'result' && message.task === task && resolve(message));
  });
  const service = serveHandoffs(from, { consider: () => ({ refuse: 'busy' }), start: () => undefined });
  expect(await service.handOff(to.did, { task, content })).toEqual({ kind: 'handed', to: to.did });
  const result = await back;
  service.stop();
  return result;
}

describe('a worker with nothing but `serveWork`', () => {
  testOnMesh('serves an award, a call for proposals, a team and a handoff', async () => {
    const worker = await attach('worker');
    const done: Work[] = [];
    const service = serveWork(worker, {
      work(work) {
        done.push(work);
        return { sum: sum(work.content) };
      },
    });
    const heard: Delivered[] = [];
    asker.on('message', (message) => message.type === 'result' && heard.push(message));

    expect(await requestTask(asker, worker.did, 'add up 1 2')).toMatchObject({ content: { sum: 3 } });

    const call = { to: [worker.did], content: 'add up 3 4', skills, ...times };
    expect(await callForProposals(asker, call)).toMatchObject({
      kind: 'result',
      result: { content: { sum: 7 } },
    });

    const items = [{ skill: skills[0]!, content: 'add up 5 6' }];
    // Ends when all have answered.
    const wanted = { goal: 'the sum', skills: items, to: [worker.did], ...times, bidMs: 10_000 };
    const team = await formCoalition(asker, wanted);
    const { outcome, results } = await team.ended;
    expect(outcome.kind).toBe('result');
    expect(results.get(skills[0]!)).toMatchObject({ from: worker.did, content: { sum: 11 } });

    expect(await handOff(asker, worker, 'add up numbers 7 8')).toMatchObject({ content: { sum: 15 } });

    expect(done.map((work) => [work.from, work.skills, work.space?.id])).toEqual([
      [asker.did, [], undefined],
      [asker.did, skills, undefined],
      [asker.did, skills, team.id],
      [asker.did, [], undefined],
    ]);
    for (const result of heard) expect(result, 'content travels once').not.toHaveProperty('terms');
    expect(heard.length).toBeGreaterThanOrEqual(4);
    service.stop();
  });

  testOnMesh('offers only what it announced, and nothing when it is full', async () => {
    const worker = await attach('baker', 'Bakes bread');
    const busy = Promise.withResolvers<string>();
    const begun = Promise.withResolvers<void>();
    const service = serveWork(
      worker,
      {
        work() {
          begun.resolve();
          return busy.promise;
        },
      },
      { concurrencyMax: 1 },
    );
    const answerTo = async (skill: string) => {
      const task = makeId();
      const answer = new Promise<Delivered>((resolve) => {
        asker.on('message', (message) => 'task' in message && message.task === task && resolve(message));
      });
      const call = { to: worker.did, task, content: 'please', skills: [skill] };
      await asker.send({ type: 'cfp', ...call, deadlineAt: Date.now() + 10_000 });
      return answer;
    };
    const refusal = { type: 'refuse', reason: 'nothing that I announced' };
    expect(await answerTo('add up numbers')).toMatchObject(refusal);
    expect(await answerTo('bake bread')).toMatchObject({ type: 'bid', confidence: 0.5 });
    const first = requestTask(asker, worker.did, 'a loaf');
    await begun.promise;
    expect(await answerTo('bake bread')).toMatchObject({ type: 'refuse', reason: 'busy' });
    busy.resolve('bread');
    expect((await first).content).toBe('bread');
    service.stop();
  });

  testOnMesh('hands work off, the result reaches the requester, and a refusal is an error', async () => {
    const [middle, last] = await Promise.all([attach('middle'), attach('last')]);
    const reasons: unknown[] = [];
    const services = [
      serveWork(middle, {
        async work({ handOn, content }) {
          try {
            return await handOn(last.did, { answerMs: 3_000 });
          } catch (error) {
            reasons.push(error);
            return `by hand: ${sum(content)}`;
          }
        },
      }),
      serveWork(last, {
        work({ content, spend }) {
          if (String(content).includes('13')) throw new Error('unlucky');
          spend({ tokens: 5 });
          return { by: 'last', sum: sum(content) };
        },
      }),
    ];
    const { content } = await requestTask(asker, middle.did, 'add up numbers 1 2');
    expect(content).toEqual({ by: 'last', sum: 3 });
    expect((await requestTask(asker, middle.did, 'add up numbers 13 2')).content).toBe('by hand: 15');
    expect((await requestTask(asker, middle.did, 'fry 2 eggs')).content).toBe('by hand: 2');
    expect(reasons).toMatchObject([
      { code: 'AMP-1407', facts: { reason: 'unlucky' } },
      { code: 'AMP-1407', facts: { reason: 'nothing that I announced' } },
    ]);
    for (const service of services) service.stop();
  });

  testOnMesh('resumes its work after a restart', async () => {
    const worker = await attach('forgetful');
    const store = createMemoryStore();
    const begun = Promise.withResolvers<void>();
    const first = serveWork(
      worker,
      {
        work() {
          begun.resolve();
          return new Promise(() => undefined);
        },
      },
      { store },
    );
    const asked = requestTask(asker, worker.did, 'add up 1 2');
    await begun.promise;
    first.stop();
    const second = serveWork(worker, { work: ({ isResumed }) => ({ isResumed }) }, { store });
    expect((await asked).content).toEqual({ isResumed: true });
    expect(store.keys('task-award')).toEqual([]);
    second.stop();
  });
});
