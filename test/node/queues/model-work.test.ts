/** Agents from files with a scripted model: they divide their part, go on from each other's steps, and are started on demand. */
import { mkdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { ask, composeAnswer, getDone, openJobs } from '../../../client.ts';
import { runDetachedWork } from '../../../server/job-runner.ts';
import { openWorkshop, type Workshop } from '../../apps/llm/workshop.ts';
import { until } from '../../harness/nodes.ts';
import { callLine, obey } from '../../harness/obedient-model.ts';
import { readQuoted } from '../../harness/plausible-model.ts';
import { isLong } from '../../tiers.ts';

vi.setConfig({ testTimeout: 180_000, hookTimeout: 120_000 });
const long = test.runIf(isLong);
const by = 'Paints pictures in oil';
const tasks = [
  { id: 'sky', by, task: 'sky' },
  { id: 'sea', by, task: 'sea' },
  { id: 'both', by, task: 'both', after: ['sky', 'sea'] },
];
const query = 'Keep documents';
const painted: string[] = [];
let shop: Workshop;

beforeAll(async () => {
  const divide = { text: '', tool: { name: 'divide_work', arguments: JSON.stringify({ tasks }) } };
  shop = await openWorkshop([{}], {
    scripts: {
      dividing: (prompt) =>
        prompt.tools.includes('divide_work') && prompt.results.length === 0 ? divide : obey(prompt),
      stalling(prompt) {
        if (prompt.results.length > 0) return new Promise(() => undefined);
        return prompt.tools.includes('divide_work') ? divide : obey(prompt);
      },
      async painting({ text }) {
        const quoted = readQuoted(text);
        const request = quoted.find(({ label }) => label === 'the request')!.text;
        painted.push(request);
        // Each painter makes one call at a time: this ends only if both got a task.
        await until(() => painted.length > 1);
        return {
          text: `painted ${request} ${quoted.find(({ label }) => label.startsWith('file'))?.text ?? ''}`,
        };
      },
    },
  });
});
afterEach(() => shop.stopAgents());
afterAll(() => shop.stop());

async function startPainters(): Promise<void> {
  painted.length = 0;
  await shop.start('painter', { can: by, model: shop.model('painting') }, { count: 2 });
  await until(async () => (await shop.asker.discover(by))[0]!.hits.length === 2);
}

test('a model divides its part: branches run at once, get the files, and are paid from the budget', async () => {
  await startPainters();
  const { did } = await shop.start('head', { divide: true, model: shop.model('dividing') });
  const files = [await shop.asker.blobs.put('a.txt', 'text/plain', new TextEncoder().encode('in blue'))];
  const init = { query, files, only: [did], firstOfferMs: 60_000, offerWindowMs: 0, quietMs: 50 };
  const result = await ask(shop.asker, { ...init, budget: { tokens: 100_000 } });
  expect(composeAnswer(result).text).toMatch(/Result of both:\n.*painted sea in blue.*painted sky in blue/);
  expect(result.spent!.tokens).toBe(
    shop.server.calls.reduce((sum, call) => sum + call.promptTokens + call.answerTokens, 0),
  );

  const poor = await ask(shop.asker, { ...init, query: `${query} again`, budget: { tokens: 4_000 } });
  expect(painted).toHaveLength(3);
  expect(poor.spent!.tokens).toBeLessThanOrEqual(4_000);
});

long('a plan that nobody can do comes back with what the other agents can', async () => {
  await startPainters();
  const { did } = await shop.start('head', { divide: true });
  const plan = callLine('divide_work', { tasks: [{ id: 'a', by: 'Files tax returns', task: 'x' }] });
  const result = await ask(shop.asker, { query: `${query}\n${plan}`, only: [did] });
  expect(composeAnswer(result).text).toMatch(/No agent is found[\s\S]*Paints pictures/);
});

long('another agent of the kind goes on from the steps of one that never comes back', async () => {
  await startPainters();
  onTestFinished(runDetachedWork(shop.mesh.nodes[0]!));
  const first = await shop.start('first', {
    divide: true,
    checkpoints: 'shared',
    model: shop.model('stalling'),
  });
  const jobs = openJobs(shop.asker);
  const { id } = await jobs.start({ query });
  await until(() => shop.server.callsOf('stalling').some(({ prompt }) => prompt.results.length > 0));
  await first.stop();
  await shop.start('second', { checkpoints: 'shared' });
  expect(composeAnswer(await jobs.result(id)).text).toMatch(/earlier step 3: Result of both/);
  expect(painted).toHaveLength(3);
});

long(
  '`agent serve` starts an agent with a model for an ask, stops it when idle, and starts it for a task',
  async () => {
    const can = 'Writes requirements for web products';
    mkdirSync(join(shop.folder, 'served'));
    renameSync(
      shop.write('writer', { can, model: shop.model('plausible'), serve: { idle: 4 } }),
      join(shop.folder, 'served/writer.yaml'),
    );
    const { said } = shop.ampmesh(['agent', 'serve', 'served'], { node: 0 });
    onTestFinished(() => console.log(said.stderr));
    await until(() => said.stderr.includes('can start here'));
    expect(await ask(shop.asker, { query: 'Write requirements for a web shop' })).toMatchObject({
      end: 'complete',
      offers: [{ name: 'writer-0' }],
    });
    await until(
      async () => said.stderr.includes('idle') && (await shop.asker.discover(can))[0]!.hits.length === 0,
    );
    expect((await getDone(shop.asker, { capability: can }, 'A tea shop')).errors).toEqual([]);
  },
);
