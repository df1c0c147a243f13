import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { Input } from '../kinds/index.ts';
import { findCopies, noteCopies } from './find-copies.ts';

test.each([2, 3, 4])('a comparison that fails at its read %i is reported', async (failingRead) => {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-copies-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const inputs = ['app.log', 'app.log.1'].map((file): Input => {
    const path = join(folder, file);
    writeFileSync(path, '2026-03-09T10:00:00Z INFO started\n');
    return { kind: 'log', file, path, modifiedAtMs: Date.now() };
  });

  let readCount = 0;
  async function beforeRead(): Promise<void> {
    readCount += 1;
    if (readCount === failingRead) throw new Error('out of time');
  }

  expect(noteCopies(await findCopies(inputs, { beforeRead }))).toEqual([
    { severity: 'assumed', text: expect.stringContaining('app.log.1 (out of time)') },
  ]);
  expect((await findCopies(inputs)).copies.size).toBe(1);
});
