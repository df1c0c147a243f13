/** With `--detach`, a machine's service feeds a run and writes its results. */
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { until } from '../../harness/nodes.ts';
import { ownPortFlags, ServiceMachine } from '../../harness/service-machine.ts';
import { listIds, listParts, readPart, readParts, writeRows } from './run-files.ts';

const machine = new ServiceMachine(mkdtempSync(join(tmpdir(), 'ampmesh-feeder-')));
const at = (name: string) => join(machine.home, name);
const run = (line: string) => machine.run(...line.split(' '));
const untilRemoved = () =>
  machine.until(({ service }) => service?.parts.every(({ kind }) => kind !== 'feed'));
let flags: readonly string[];
let worker: ReturnType<ServiceMachine['spawn']>;

beforeAll(async () => {
  flags = await ownPortFlags();
  await machine.run('up', ...flags);
  worker = machine.spawnProgram([process.execPath, join(import.meta.dirname, 'worker.ts'), at('log')]);
  await new Promise((resolve) => worker.stdout!.once('data', resolve));
}, 240_000);
afterAll(async () => {
  worker.kill('SIGKILL');
  await machine.try('down');
  rmSync(machine.home, { recursive: true, force: true });
});

test('the service feeds a run through a kill of its feeder, stays for a retry, and then removes its part', async () => {
  writeRows(at('mails.jsonl'), listIds(80), (id: number) => ({ ms: 200, fails: id === 7 }));
  await run('call mail --each mails.jsonl --name mails --out sent/ --shard-size 5 --concurrency 4 --detach');

  await until(() => listParts(at('sent')).length > 0);
  process.kill((await machine.untilPart('run-mails', ({ pid }) => pid)).pid!, 'SIGKILL');
  await machine.untilPart('run-mails', ({ summary }) => summary === '79 done, 1 failed');

  machine.write('log.repaired', '');
  await run('run retry mails --detach');
  await untilRemoved();
  expect(readParts(at('sent')).map(({ number, state }) => [number, state])).toEqual(
    listIds(80).map((id) => [id, 'done']),
  );
});

test('the service writes the file of a small batch', async () => {
  writeRows(at('few.jsonl'), [9, 10, 11]);
  await run('call mail --each few.jsonl --out few-out.jsonl --skip-null --detach');

  await until(() => existsSync(at('few-out.jsonl')));
  expect(readPart(at('few-out.jsonl')).map(({ output }) => output.twice)).toEqual([18, 22]);
  await untilRemoved();
});
