/** `ampmesh flow` as people run it, on a real node with agents from files. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ask } from '../../../client.ts';
import { openIntegrations } from '../../../server/integrations.ts';
import { runDetachedWork } from '../../../server/job-runner.ts';
import { until } from '../../harness/nodes.ts';
import { isLong } from '../../tiers.ts';
import { callRoute } from '../../web/scene.ts';
import { openWorkshop, type Workshop } from '../llm/workshop.ts';

let shop: Workshop;
let stopCarrying: () => Promise<void>;
const flow = (...words: string[]) => shop.ampmesh(['flow', ...words], { node: 0 });
const write = (name: string, text: string) => writeFileSync(join(shop.folder, name), text);
const readPage = async (name: string) => (await callRoute(shop.mesh.nodes[0]!, `/page/${name}`)).json();
const long = test.runIf(isLong);

beforeAll(async () => {
  shop = await openWorkshop([{ openIntegrations }]);
  stopCarrying = runDetachedWork(shop.mesh.nodes[0]!);
  const model = shop.model('plausible');
  await shop.start('writer', { can: 'Writes about software', model });
  await shop.start(
    'reviewer',
    { can: 'Knows this product', instructions: 'Insist on "upgrades"', model },
    { count: 2 },
  );
  await shop.start('publisher', { can: 'Publishes releases', model });
});
afterAll(async () => {
  await stopCarrying();
  await shop.stop();
});

test('release.yaml is written, revised, approved and only then published', async () => {
  const file = join(import.meta.dirname, '../../../examples/flows/release.yaml');
  const run = flow('run', file, '--set', 'version=1.4', '--out', 'out');
  await until(() => /flow deny|flow show|ampmesh: /.test(run.said.stderr));
  const published = () => shop.server.calls.filter(({ prompt }) => prompt.text.includes('Publish it'));
  expect(run.said.stderr).toContain('Publish 1.4?');
  expect(published()).toEqual([]);
  expect
    .soft(await readPage('runs'))
    .toContainEqual(expect.objectContaining({ what: 'release version=1.4', state: 'approval' }));
  expect((await flow('approve', 'release').ended).stdout).toBe('approved: Publish 1.4?\n');
  expect(await run.ended).toMatchObject({ exitCode: 0, stdout: expect.stringContaining('Publish it') });
  expect(published().map(({ prompt }) => prompt.text)).toEqual([
    expect.stringMatching(/notes for 1\.4.*upgrades/),
  ]);
  expect(run.said.stderr).toMatch(/complete after .*; 7 tasks, [\d,]+ tokens/);
  expect
    .soft(await readPage('runs'))
    .toContainEqual(expect.objectContaining({ name: 'release', state: 'done' }));
  expect((await readPage('now')).answered).toMatchObject([{ how: expect.stringMatching(/^Approved by /) }]);
});

test('the web UI shows the end of a job as soon as its requester gives up', async () => {
  const asker = await shop.mesh.attach(0, 'asker');
  const init = { query: 'Knit socks', needs: { tags: ['wool'] }, firstOfferMs: 1, deadlineMs: 60_000 };
  await expect(ask(asker, init)).rejects.toMatchObject({ code: 'AMP-1406' });
  const stop = new AbortController();
  asker.on('sent', ({ type }) => type === 'broadcast' && stop.abort());
  await expect(ask(asker, { ...init, signal: stop.signal })).rejects.toThrow();
  expect(await readPage('jobs')).toMatchObject([{ end: { how: 'asker' } }, { end: { how: 'no-team' } }]);
});

long("a step's certificate holds, and a changed one does not", async () => {
  write(
    'changed.json',
    readFileSync(join(shop.folder, 'out/notes/certificate.json'), 'utf8').replace('for 1.4', 'for 1.5'),
  );
  const verify = async (file: string) => (await shop.ampmesh(['certificate', 'verify', file]).ended).exitCode;
  expect([await verify('out/notes/certificate.json'), await verify('changed.json')]).toEqual([0, 1]);
});

long('a plan that worked serves a like goal without a model, and prices its pattern', async () => {
  expect(
    await flow('plan', 'Write about the new software release', '--by', 'Knows this product', '--run').ended,
  ).toMatchObject({ exitCode: 0 });
  const count = shop.server.calls.length;
  const again = await flow('plan', 'Write about the next software release', '--save', 'next.yaml').ended;
  expect(again.stderr).toContain('complete in 1 of 1 run');
  expect(again.stdout).toContain('goal: Write about the next');
  expect(shop.server.calls).toHaveLength(count);
  expect((await flow('suggest', 'first draft, then edit').ended).stdout).toMatch(
    /Pattern: sequence.*Price: about \d+ task/s,
  );
});

long('a changed file begins a round', async () => {
  write('watch.yaml', 'on: { files: docs }\nsteps: { see: { end: "{{event}}" } }');
  const run = flow('run', 'watch.yaml');
  await until(() => run.said.stderr.includes('It rests'));
  await until(() => {
    write('docs/new.txt', 'news');
    return run.said.stderr.includes('complete: files changed (1): docs/new.txt');
  });
  await flow('cancel', 'watch').ended;
  expect((await run.ended).stderr).toContain('The flow is cancelled');
});

long('only an operator sets rules, and a flow against them does not begin', async () => {
  write('rules.yaml', 'never: publish');
  write('bad.yaml', 'steps:\n  go: { ask: Publish it }');
  expect((await flow('rules', 'rules.yaml').ended).exitCode).toBe(5);
  expect((await flow('rules', 'rules.yaml', `--token=${shop.mesh.nodes[0]!.token}`).ended).stdout).toContain(
    'signed by did:',
  );
  expect(await flow('run', 'bad.yaml').ended).toMatchObject({
    exitCode: 2,
    stderr: expect.stringContaining('bad.yaml:2:3: steps.go violates'),
  });
});
