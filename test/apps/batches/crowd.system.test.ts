import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { listIds, writeRows } from '../feeder/run-files.ts';
import { openOffice, readLines } from './office.ts';

test('an input that misses its deadline among over 1,000 others runs again', async () => {
  const office = await openOffice(1);
  onTestFinished(office.stop);
  await office.startWorker({}, '', join(import.meta.dirname, '../feeder'));

  // The first inputs take all places of the worker, so the others stay open.
  writeRows(join(office.folder, 'in.jsonl'), listIds(1_010), (id: number) =>
    id <= 16 ? { ms: 21_000 } : {},
  );
  const line = 'call double --each in.jsonl --out out.jsonl --concurrency 1010 --timeout 20s';
  const { code, stderr } = await office.ampmesh(line.split(' '));

  expect(code, stderr).toBe(0);
  expect(readLines(office.read('out.jsonl'))[0]).toMatchObject({ state: 'done', tries: 2 });
});
