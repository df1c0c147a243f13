/** The one-call strategies of `ampmesh eval` read attachments as the agents do. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { readStrategy } from '../../../cli/eval/strategies.ts';
import { writeDocx, writePdf } from './sample-files.ts';

test.each(['one', 'facts'])('%s gets the text of documents', { timeout: 60_000 }, async (name) => {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-eval-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const attach = Object.entries({
    'a.txt': 'Plain words.',
    'b.docx': writeDocx('<w:p><w:r><w:t>The rent is 900 euros.</w:t></w:r></w:p>'),
    'c.pdf': writePdf(['The deposit is 400 euros.']),
    'd.docx': Buffer.from([0, 1, 2, 3]),
  }).map(([file, content]) => {
    writeFileSync(join(folder, file), content);
    return join(folder, file);
  });
  const start = readStrategy(name, []);
  const echo = await start(() => ({
    name: 'echo',
    call: async ({ prompt }) => ({ text: prompt, tokenCount: 0 }),
  }));
  const { text } = await echo.answer({ ask: 'Sum?', attach, expect: [], avoid: [], answers: [], facts: [] });
  expect(text.split('\n\n')).toEqual([
    'a.txt:\nPlain words.',
    'b.docx:\nThe rent is 900 euros.',
    'c.pdf:\n[page 1]\nThe deposit is 400 euros.',
    '(The attached file d.docx could not be read.)',
    'Sum?',
  ]);
});
