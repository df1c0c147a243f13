/** Agents as people run them: from an empty folder, killed in the middle of an answer, and moved to another machine. */
import { existsSync, mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { ask, composeAnswer, requestTask } from '../../../client.ts';
import { callLine, obey } from '../../harness/obedient-model.ts';
import {
  asOperator,
  auditOf,
  filesystemServer,
  isLongRun,
  nextApproval,
  openWorkshop,
  type Workshop,
} from './workshop.ts';

let shop: Workshop;
const stalled = Promise.withResolvers<void>();
let stallCount = 0;

beforeAll(async () => {
  shop = await openWorkshop([{}, { modelSlots: ['2'] }], {
    scripts: {
      /** The first two answers that come to their fourth step hang there, and hold both slots. */
      stalling(prompt) {
        if (prompt.results.length !== 3 || stallCount === 2) return obey(prompt);
        stallCount += 1;
        if (stallCount === 2) stalled.resolve();
        return new Promise(() => undefined);
      },
    },
  });
});
afterEach(() => shop.stopAgents());
afterAll(() => shop.stop());

test.runIf(isLongRun)(
  'three commands lead from an empty folder, without a node, to an answer by two agents',
  async () => {
    const place = {
      cwd: mkdtempSync(join(shop.folder, 'empty-')),
      home: 'fresh',
      env: { AMPMESH_MODEL_URLS: shop.server.url },
    };
    const input = 'writer, critic\nWrites requirements for shops\nFinds risks of shops\nplausible\n';
    const made = await shop.ampmesh(['agent', 'new'], { ...place, input }).ended;
    expect(made.stdout, made.stderr).toContain('ampmesh agent run writer.yaml critic.yaml');
    const agents = shop.ampmesh(['agent', 'run', 'writer.yaml', 'critic.yaml'], place);
    await Promise.all(['writer-0', 'critic-0'].map(agents.joined));
    const { exitCode, stdout, stderr } = await shop.ampmesh(
      ['ask', 'Requirements and risks of tea shops'],
      place,
    ).ended;
    expect(exitCode, stderr).toBe(0);
    expect(stdout).toContain('Part: Writes requirements for shops.');
    expect(stdout).toContain('Part: Finds risks of shops.');
    expect((await agents.kill()).exitCode).toBe(0);
    expect(readdirSync(join(shop.folder, 'fresh/running'))).toEqual([]);
  },
);

test('a killed agent resumes its job and task without repeating finished calls, and keeps its memory when moved', async () => {
  const fields = { model: shop.model('stalling'), memory: true, budget: { callsAtOnce: 2 } };
  const run = (more = {}) => shop.ampmesh(['agent', 'run', 'clerk.yaml'], { node: 1, ...more });
  shop.write('clerk', fields);
  const first = run();
  const did = await first.joined('clerk-0');
  // The same file in a second terminal is a second agent.
  const second = await shop.start('clerk', fields);
  expect(await second.stop()).toMatchObject([{ name: 'clerk-1' }]);

  const steps = (what: string) =>
    `Keep documents\n${[1, 2, 3, 4, 5].map((step) => callLine('memory_insert', { text: `${what} ${step}` })).join('')}`;
  const job = ask(shop.asker, { query: steps('job'), firstOfferMs: 60_000 });
  const task = requestTask(shop.asker, did, steps('task'), { deadlineMs: 150_000 });
  await stalled.promise;
  await first.kill('SIGKILL');
  const again = run();
  expect(await again.joined('clerk-0')).toBe(did);
  expect(String((await task).content).match(/memory_insert: Saved/g)).toHaveLength(5);
  expect((await job).end).toBe('complete');
  expect(composeAnswer(await job).text.match(/Saved/g)).toHaveLength(5);
  const finished = shop.server
    .callsOf('stalling')
    .filter((call) => !call.isAbandoned && call.prompt.tools.length > 0);
  expect(finished.map((call) => call.prompt.results.length).sort()).toEqual([
    0, 0, 1, 1, 2, 2, 3, 3, 4, 4, 5, 5,
  ]);
  expect(auditOf('clerk-0').filter((line) => line.kind === 'tool')).toHaveLength(10);
  expect((await job).spent).toMatchObject({ calls: 7 });
  await again.kill();

  expect(await shop.ampmesh(['agent', 'export', 'clerk']).ended).toMatchObject({ exitCode: 0 });
  const there = { cwd: mkdtempSync(join(shop.folder, 'there-')), home: 'there', node: 0 };
  expect(await shop.ampmesh(['agent', 'import', '../clerk-0.agent.json'], there).ended).toMatchObject({
    exitCode: 0,
  });
  const moved = await run(there).joined('clerk-0');
  expect(moved).not.toBe(did);
  expect((await requestTask(shop.asker, moved, 'What do you know?')).content).toMatch(
    /your core memory: (\w+ \d\n?){10}/,
  );
});

test.runIf(isLongRun)(
  'an agent killed during an approval does not ask twice, and keeps its identity elsewhere with its key',
  async () => {
    const node = shop.mesh.nodes[1]!;
    shop.write('scribe', { tools: [{ mcp: filesystemServer }] });
    const run = (more = {}) => shop.ampmesh(['agent', 'run', 'scribe.yaml'], { node: 1, ...more });
    const first = run();
    const did = await first.joined('scribe-0');
    const task = requestTask(shop.asker, did, callLine('write_file', { path: 'a.md', content: 'x' }));
    const { id } = await nextApproval(node);
    expect((await shop.ampmesh(['agent', 'export', 'scribe']).ended).stderr).toContain('Stop it first');
    await first.kill('SIGKILL');
    await asOperator(node, `/approvals/${id}`, { verdict: 'approve' });
    const again = run();
    await task;
    expect([existsSync(join(shop.folder, 'docs/a.md')), node.peer.approvals.list().length]).toEqual([
      true,
      1,
    ]);
    await again.kill();

    const command = (...words: string[]) => shop.ampmesh(['agent', ...words], { home: 'third' }).ended;
    await shop.ampmesh(['agent', 'export', 'scribe', '--with-key', '--out', 's.json']).ended;
    writeFileSync(join(shop.folder, 'half.json'), readFileSync(join(shop.folder, 's.json')).subarray(0, 200));
    expect((await command('import', 'half.json')).stderr).toContain('not complete JSON');
    expect((await command('import', 's.json')).exitCode).toBe(0);
    expect((await command('import', 's.json')).stderr).toContain('already exists');
    expect((await command('audit', 'scribe')).stdout).toContain('done, approved');
    expect(JSON.parse((await command('usage', 'scribe', '--by', 'work', '--json')).stdout)).toMatchObject([
      { calls: 3, errors: 0 },
    ]);
    expect(await run({ home: 'third', node: 0 }).joined('scribe-0')).toBe(did);
  },
);
