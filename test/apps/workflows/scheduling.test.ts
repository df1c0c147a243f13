/** Which agent gets a step and when, which version of a recurring workflow runs, and what reaches the agent. In virtual time. */
import { expect, test } from 'vitest';
import { runFlow, serveWork } from '../../../client.ts';
import { inFlowWorld, pass } from '../../harness/flow-mesh.ts';

const who = 'Office clerk';
const independentSteps = (more = {}) =>
  Object.fromEntries(['a', 'b', 'c', 'd', 'e', 'f'].map((name) => [name, { ask: name, who, ...more }]));

test('independent steps are spread over equal agents', () =>
  inFlowWorld(async ({ hire, run }) => {
    const clerks = await Promise.all([1, 2, 3].map(() => hire(who, () => pass(2_000).then(() => 'done'))));
    await run({ steps: independentSteps() });
    expect(clerks.map(({ asked }) => asked.length)).toEqual([2, 2, 2]);
  }));

test('a timeout counts work, not the wait for a busy agent', () =>
  inFlowWorld(async ({ join, run }) => {
    const work = ({ content }: { content: unknown }) =>
      pass(JSON.stringify(content).includes('slow') ? 6_000 : 4_000).then(() => 'done');
    serveWork(await join('clerk', who), { work }, { concurrencyMax: 1 });
    const limits = { timeout: '5s', tries: 1 };
    expect(await run({ steps: independentSteps(limits) })).toMatchObject({ end: 'complete' });
    const late = await run({ steps: { a: { ask: 'a', who }, b: { ask: 'slow', who, ...limits } } });
    expect(late).toMatchObject({ end: 'failed', reason: expect.stringContaining('within 5000 ms') });
  }));

test('an edited recurring workflow is refused until the old one is cancelled', () =>
  inFlowWorld(async ({ hire, flows }) => {
    const clerk = await hire(who);
    const version = (text: string) => ({
      name: 'mail',
      on: { every: '5s' },
      steps: { mail: { ask: text, who } },
    });
    const refusal = { code: 'AMP-2004', message: expect.stringContaining('flow cancel x') };
    await flows.start(version('old'), { id: 'x' });
    expect(await flows.start(version('old'))).toBe('x');
    await expect(flows.start(version('new'))).rejects.toMatchObject(refusal);
    await expect(flows.start(version('new'), { id: 'x' })).rejects.toMatchObject(refusal);
    await flows.cancel('x');
    for (const text of ['old', 'new']) {
      await expect(flows.start(version(text), { id: 'x' })).rejects.toMatchObject({ code: 'AMP-2004' });
    }
    await flows.result('x');
    await flows.start(version('new'));
    clerk.asked.length = 0;
    await pass(20_000);
    expect(new Set(clerk.asked.map(({ task }) => task))).toEqual(new Set(['new']));
  }));

test('a 19-digit id keeps its digits in placeholders, items and conditions', () =>
  inFlowWorld(async ({ hire, run }) => {
    const clerk = await hire(who, ({ task }) =>
      task === 'find' ? '{"order": 4820117365509923417}' : '[4820117365509923418]',
    );
    await run({
      steps: {
        find: { ask: 'find', who },
        pay: { ask: 'refund {{find.order}}', who, if: 'find.order > 4820117365509923416' },
        more: { ask: 'close {{item}}', who, each: 'pay' },
      },
    });
    expect(clerk.asked.map(({ task }) => task)).toEqual([
      'find',
      'refund 4820117365509923417',
      'close 4820117365509923418',
    ]);
  }));

test.each([
  ['allow', { waiting: 6, cancelled: 0 }],
  ['skip', { waiting: 1, cancelled: 0 }],
  ['replace', { waiting: 1, cancelled: 5 }],
] as const)('a queue schedule without workers, with overlap %s', (overlap, counts) =>
  inFlowWorld(async ({ owner }) => {
    const queue = owner.queue('reports');
    const { nextAt } = await queue.schedule('often', { cron: '*/10 * * * * *', overlap }, 'report');
    await pass(nextAt - Date.now() + 55_000);
    expect(await queue.stats()).toMatchObject(counts);
  }),
);

test('a run names an attachment that no agent read', () =>
  inFlowWorld(async ({ hire, owner }) => {
    const files = [{ name: 'scan.png', mediaType: 'image/png', bytes: 1, sha256: 'a'.repeat(64) }];
    await hire('Opens pictures');
    await hire(who, (_, { note, attachments }) => {
      note({ unread: attachments.map(({ sha256 }) => sha256) });
      return 'a guess';
    });
    const guess = { ask: 'What is the total?', who };
    expect(await runFlow(owner, { steps: { guess } }, { files })).toMatchObject({ unread: ['scan.png'] });
    const look = { ask: 'What is the total?', who: 'Opens pictures' };
    expect((await runFlow(owner, { steps: { guess, look } }, { files })).unread).toBeUndefined();
  }));
