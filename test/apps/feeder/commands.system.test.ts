/** Runs of shards as people use them on a real node. The worker's log and the provider's are the oracles. */
import { readdirSync, renameSync, rmSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { writeParquet } from '../../../apps/datasets/write-table.ts';
import { QueueLink } from '../../../client/queue/index.ts';
import { feedStage, flowsQueue, taskStates } from '../../../protocol/queue/requests.ts';
import { until } from '../../harness/nodes.ts';
import { type Office, openOffice, readLines } from '../batches/office.ts';
import { connectOperator, listIds, listParts, readParts, writeRows } from './run-files.ts';

let office: Office;
const ampmesh = (line: string, variables?: NodeJS.ProcessEnv) => office.ampmesh(line.split(' '), variables);
const at = (name: string) => join(office.folder, name);
const show = async (name: string) => JSON.parse((await ampmesh(`run show ${name} --json`)).stdout);
const listStarts = () =>
  office
    .listStarts()
    .map((line) => Number(line.split(' ')[0]))
    .sort((a, b) => a - b);
const findMostAtOnce = () => Math.max(...office.listStarts().map((line) => Number(line.split(' ')[1])));
const repair = () => office.write('starts.log.repaired', '');

async function succeed(line: string) {
  const ended = await ampmesh(line);
  expect(ended.code, ended.stderr).toBe(0);
  return ended;
}

/** As the operator sees the queue. */
async function listStored(name: string): Promise<string[]> {
  const queue = (await connectOperator(office)).queue(flowsQueue);
  const tasks = await Promise.all(taskStates.map((state) => Array.fromAsync(queue.list(state))));
  return tasks.flat().flatMap(({ id }) => (id.startsWith(`${name}:`) ? id : []));
}

beforeAll(async () => {
  office = await openOffice(1);
  await office.startWorker({}, '', import.meta.dirname);
}, 240_000);
afterAll(() => office.stop());
beforeEach(() => {
  office.write('starts.log', '');
  rmSync(at('starts.log.repaired'), { force: true });
});

test('a folder is one run with one concurrency, and one retry rewrites only the files that have failures', async () => {
  // Short handlers would end before the last place is filled, if the cores are busy.
  writeRows(at('mails/1.jsonl'), listIds(45), (id: number) => ({ ms: 1_500, fails: id === 3 || id === 41 }));
  await writeParquet(at('mails/2.parquet'), {
    columns: ['id', 'ms'],
    rows: listIds(75, 46).map((id) => [id, 100]),
  });
  const line = 'call mail --each mails --name mails --out sent --shard-size 20 --concurrency 6';

  const first = await ampmesh(line);
  expect(first).toMatchObject({ code: 1, stderr: expect.stringContaining('118 done, 2 failed') });
  expect(readParts(at('sent')).map(({ number, input }) => [number, input.id])).toEqual(
    listIds(120).map((id) => [id, id]),
  );
  expect(listParts(at('sent'))).toHaveLength(6);
  expect(findMostAtOnce()).toBe(6);
  expect(await listStored('mails')).toHaveLength(1);

  expect(readLines((await ampmesh('run list --json')).stdout)).toMatchObject([
    { name: 'mails', state: 'failed' },
  ]);
  expect((await show('mails')).batch).toMatchObject({ count: 120, errors: [{ count: 2, first: 3 }] });
  expect(readLines((await ampmesh('run result mails')).stdout)).toEqual(readParts(at('sent')));
  expect(JSON.parse((await ampmesh('run show mails --input 77 --json')).stdout).output).toEqual({
    twice: 154,
  });
  expect(await ampmesh(line)).toMatchObject({ code: 1, stderr: expect.stringContaining('exists already') });

  // Without the folder, the mesh still has the failures, and names the place of the rest.
  const failures = readParts(at('sent')).filter(({ state }) => state === 'failed');
  const { id } = await show('mails');
  const { token } = office.mesh.nodes[0]!;
  const all = await office.request(`GET /runs/${id}/results`, token);
  expect([all.status, await all.text()]).toEqual([400, expect.stringContaining(at('sent'))]);
  expect(
    readLines(await (await office.request(`GET /runs/${id}/results?states=failed`, token)).text()),
  ).toEqual(failures);

  repair();
  renameSync(at('sent/part-000001.jsonl'), at('moved'));
  expect(await ampmesh('run retry mails')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('part-000001'),
  });
  renameSync(at('moved'), at('sent/part-000001.jsonl'));
  await succeed('run retry mails');

  expect(readParts(at('sent')).map(({ output, tries }) => [output?.twice, tries])).toEqual(
    listIds(120).map((id) => [id % 10 === 0 ? undefined : 2 * id, id === 3 || id === 41 ? 2 : 1]),
  );
  expect(listStarts()).toEqual([...listIds(120), 3, 41].sort((a, b) => a - b));
  expect((await show('mails')).batch).toMatchObject({
    counts: { done: 120, failed: 0, waiting: 0 },
    errors: [],
  });
  expect(readdirSync(at('sent'))).toHaveLength(7);
});

test('a killed command continues when it is repeated, and refuses a changed file by name', async () => {
  const write = (name: string, first: number) =>
    writeRows(at(`slow/${name}.jsonl`), listIds(40, first), () => ({ ms: 150 }));
  write('a', 1);
  write('b', 41);
  const line = 'call mail --each slow/*.jsonl --out slow-out --shard-size 5 --concurrency 4 --skip-null';

  const { child } = office.begin(line.split(' '));
  await until(() => listParts(at('slow-out')).length > 0);
  child.kill('SIGKILL');
  const id = JSON.parse(office.read('slow-out/.ampmesh-run.json')).run;
  await until(async () => (await show(id)).batch.pause?.cause === 'feeder');
  expect((await ampmesh('run list')).stdout).not.toContain('shard');

  write('b', 42);
  expect(await ampmesh(line)).toMatchObject({ code: 2, stderr: expect.stringContaining('slow/b.jsonl') });
  write('b', 41);
  write('c', 81);
  expect(await ampmesh(line)).toMatchObject({ code: 2, stderr: expect.stringContaining('slow/c.jsonl') });
  rmSync(at('slow/c.jsonl'));
  utimesSync(at('slow/a.jsonl'), 1, 1);
  expect((await ampmesh(`${line} --name other`)).stderr).toContain('AMP-2004');

  // One feeds it, and the other stands by.
  await Promise.all([succeed(line), succeed(`run follow ${id}`)]);
  expect(readParts(at('slow-out')).map(({ number }) => number)).toEqual(
    listIds(80).filter((number) => number % 10 > 0),
  );
  expect(listStarts()).toEqual(listIds(80));
  expect(findMostAtOnce()).toBeLessThanOrEqual(4);
});

test('a feeder that was frozen repeats nothing after another has taken over', async () => {
  writeRows(at('frozen.jsonl'), listIds(60), () => ({ ms: 100 }));
  const line = 'call mail --each frozen.jsonl --name frozen --out frozen --shard-size 4 --concurrency 4';
  const { child, ended } = office.begin(line.split(' '));
  await until(() => listParts(at('frozen')).length > 0);

  child.kill('SIGSTOP');
  await succeed(line);
  child.kill('SIGCONT');

  expect(await ended).toMatchObject({ code: 0 });
  expect(readParts(at('frozen')).map(({ number, state }) => [number, state])).toEqual(
    listIds(60).map((id) => [id, 'done']),
  );
  expect(listStarts()).toEqual(listIds(60));
});

test('an input of a closed shard whose outcome is unknown runs again only by force', async () => {
  writeRows(at('late.jsonl'), listIds(4), (id: number) => ({ hangs: id === 2, fails: id === 1 }));
  const first = await ampmesh(
    'call mail --each late.jsonl --name late --out late --shard-size 2 --timeout 5s',
  );
  expect(first.stderr).toContain('2 done, 1 failed, 1 unknown');

  repair();
  expect((await ampmesh('run retry late')).stderr).toMatch(/leaves 1 input[\s\S]*3 done, 1 unknown/);
  expect(listStarts()).toEqual([1, 1, 2, 3, 4]);

  await succeed('run retry late --force');
  expect(readParts(at('late')).map(({ output }) => output.twice)).toEqual([2, 4, 6, 8]);
  expect(listStarts()).toEqual([1, 1, 2, 2, 3, 4]);
});

test('a bad row in the first shard starts nothing, and a later one stops the run until it is repaired', async () => {
  const line = 'call mail --each rows.jsonl --name rows --out rows --shard-size 4';
  writeRows(at('rows.jsonl'), [1, 'two']);
  expect(await ampmesh(line)).toMatchObject({ code: 2, stderr: expect.stringContaining('Line 2 of') });
  expect(await listStored('rows')).toEqual([]);

  writeRows(at('rows.jsonl'), [...listIds(9), 'ten', 11]);
  expect(await ampmesh(line)).toMatchObject({ code: 1, stderr: expect.stringContaining('Line 10 of') });
  expect(listStarts()).toEqual(listIds(8));

  writeRows(at('rows.jsonl'), listIds(11));
  await succeed(line);
  expect(readParts(at('rows')).map(({ input }) => input.id)).toEqual(listIds(11));
  expect(listStarts()).toEqual(listIds(11));
});

test('all shards have one budget and one bill, and a pause writes the results so far', async () => {
  writeRows(at('questions.jsonl'), listIds(70));
  const paused = await ampmesh(
    'call ponder --each questions.jsonl --name asked --out asked --shard-size 8 --budget calls=45',
  );
  expect(paused.code, paused.stderr).toBe(6);
  expect(office.provider.calls).toHaveLength(45);
  expect(readParts(at('asked')).filter(({ state }) => state === 'done')).toHaveLength(45);

  await succeed('run retry asked --budget calls=70');
  expect(readParts(at('asked')).map(({ output }) => output.twice)).toEqual(listIds(70).map((id) => 2 * id));
  expect(office.provider.calls).toHaveLength(70);

  const { id, bill } = await show('asked');
  const usage = await ampmesh('models usage --by run --json', { AMPMESH_TOKEN: office.mesh.nodes[0]!.token });
  expect(bill).toMatchObject({ calls: 70, tokens: 7_000 });
  expect(JSON.parse(usage.stdout)).toMatchObject([{ run: id, calls: 70 }]);
});

test('a cancellation stops every shard, a retry does the rest, and a deletion leaves the folder', async () => {
  writeRows(at('long.jsonl'), listIds(60), () => ({ ms: 400 }));
  const { child } = office.begin(
    'call mail --each long.jsonl --name long --out long --shard-size 10 --concurrency 2'.split(' '),
  );
  await until(() => office.listStarts().length > 2);
  child.kill('SIGKILL');

  expect((await succeed('run cancel long')).stdout).toContain('cancelled');
  const doneIds = readParts(at('long')).flatMap(({ state, number }) => (state === 'done' ? number : []));
  expect(doneIds).toEqual(listStarts());
  expect(doneIds.length).toBeLessThan(60);

  await succeed('run retry long --concurrency 12');
  expect(listStarts()).toEqual(listIds(60));
  expect(findMostAtOnce()).toBeGreaterThan(2);

  await succeed('run delete long');
  expect(await listStored('long')).toEqual([]);
  expect(readParts(at('long')).filter(({ state }) => state === 'done')).toHaveLength(60);
  expect((await ampmesh('call mail --each long.jsonl --name long --out long')).stderr).toContain('AMP-2004');
});

test('a retry of a skill with a state keeps the steps that it has taken', async () => {
  writeRows(at('sums.jsonl'), listIds(6), (id: number) => ({ fails: id === 5 }));
  expect(await ampmesh('call book --each sums.jsonl --name sums --out sums --shard-size 3')).toMatchObject({
    code: 1,
  });

  repair();
  await succeed('run retry sums');
  expect(readParts(at('sums')).map(({ output }) => output.twice)).toEqual([2, 4, 6, 8, 10, 12]);
  expect(listStarts()).toEqual(listIds(6));
});

test('without a folder as --out, several files are one batch, within its limits', async () => {
  writeRows(at('few/1.jsonl'), [9, 10]);
  writeRows(at('few/2.jsonl'), [11]);
  const { stdout } = await succeed('call mail --each few --skip-null');
  expect(readLines(stdout).map(({ number, output }) => [number, output.twice])).toEqual([
    [1, 18],
    [3, 22],
  ]);

  expect(await ampmesh('call mail --each few --repeat 40000')).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('--out'),
  });
  expect(await ampmesh('call mail --each few --out few-out --detach')).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('ampmesh up'),
  });
  expect(listStarts()).toEqual([9, 10, 11]);
});

test('only its owner can lease the head of a run, and that gives no other task', async () => {
  const openLink = async (name: string) => new QueueLink(await office.mesh.attach(0, name), flowsQueue);
  const own = await openLink('owner');
  const other = await openLink('other');
  const claim = { stage: feedStage, id: 'head' };
  await own.call('add', { tasks: [claim, { id: 'later', stage: 'batch', delayMs: 60_000 }] });

  expect((await other.call('claim', claim)).items).toEqual([]);
  expect((await own.call('claim', { stage: feedStage, id: 'later' })).items).toEqual([]);
  expect((await own.call('claim', claim)).items).toMatchObject([{ id: 'head', fencing: 1 }]);

  const tasks = [{ id: 'head', fencing: 1 }];
  expect((await other.call('finish', { tasks })).items).toMatchObject([{ refused: 'lost' }]);
  await expect(own.call('claim', { stage: 'batch' })).rejects.toMatchObject({ code: 'AMP-1212' });
  await expect(own.call('finish', { tasks, claim: 1 })).rejects.toMatchObject({ code: 'AMP-1212' });
});

// It comes last, because its run stays open.
test('a shard that waits for its turn does not make an ample budget the limit of its run', async () => {
  writeRows(at('ample.jsonl'), listIds(40), (id: number) => ({ hangs: id % 8 === 3 }));
  const { child } = office.begin(
    'call mail --each ample.jsonl --name ample --out ample --shard-size 8 --concurrency 2 --budget calls=999'.split(
      ' ',
    ),
  );
  await until(() => office.listStarts().length === 6);

  await expect
    .poll(async () => (await show('ample')).batch, { interval: 1_000 })
    .toMatchObject({ counts: { done: 4, running: 2 }, limit: 'option' });
  child.kill('SIGKILL');
});
