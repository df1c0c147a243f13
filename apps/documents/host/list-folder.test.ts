import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { listFolder } from './list-folder.ts';

const written = ['answer-2.md', 'certificate.json', 'parts/writer/notes.md', 'job-2.json'];
const unrelated = ['answer.md', 'job.json'];

test.each([
  ['private', { written, privateOwners: [] }, unrelated],
  ['open', { written }, [...unrelated, ...written]],
])('a share lists the right files beside the saved result of a job that is %s', (_, summary, shared) => {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-listed-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const file of [...unrelated, ...written]) {
    mkdirSync(dirname(join(folder, file)), { recursive: true });
    writeFileSync(join(folder, file), file === 'job-2.json' ? JSON.stringify(summary) : 'text');
  }
  const { files } = listFolder(folder, 100, { isSkipped: () => false });
  expect(files.map(({ file }) => file).sort()).toEqual(shared.toSorted());
});
