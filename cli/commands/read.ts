/** `ampmesh read`: prints the text that the mesh sees in a file. */
import { readFile, stat } from 'node:fs/promises';
import { basename } from 'node:path';
import type { Command } from 'commander';
import { citePassage, fileBytesMax, tooLargeReason } from '../../apps/documents/client/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { createConvertOption, readConverters } from '../flags/folder-flags.ts';
import { exitCodes } from '../terminal/exit.ts';
import { block, json, note, print } from '../terminal/screen.ts';

interface ReadFlags {
  readonly convert?: readonly string[];
  readonly hidden?: boolean;
  readonly json?: boolean;
}

export function addReadCommand(program: Command): void {
  program
    .command('read')
    .argument('<file>', 'a document, e-mail, scan or archive')
    .summary('print the passages that the mesh sees in a file; needs no node')
    .addHelpText(
      'before',
      'Examples:\n  ampmesh read contract.pdf       exits with 1 if text was not read; see docs/reference/sources.md#file-formats\n',
    )
    .addOption(createConvertOption())
    .option('--hidden', 'also print hidden content. A shared folder skips it, but an attachment includes it')
    .option('--json', 'print the result as JSON on the last line')
    .action(read);
}

async function read(path: string, flags: ReadFlags): Promise<void> {
  const converters = await readConverters(flags.convert);
  const { extractDocument } = await import('../../apps/documents/host/extract/extract-document.ts');
  const bytes = await load(path);
  const { excerpts, unread } = await extractDocument(basename(path), bytes, {
    skipsHidden: flags.hidden !== true,
    converters,
  });
  if (unread.some((notice) => !('isHidden' in notice) && notice.isMinor !== true)) {
    process.exitCode = exitCodes.failure;
  }
  if (flags.json === true) return print(json({ passages: excerpts, unread }));
  for (const [at, excerpt] of excerpts.entries()) {
    const { file, title, date, parentHeadings = [], heading, text } = excerpt;
    if (file !== excerpts[at - 1]?.file && (title ?? date)) {
      print([title, date].filter(Boolean).join(', '), '');
    }
    print(
      `[${citePassage({ ...excerpt, heading: undefined })}] ${[...parentHeadings, heading ?? ''].join(' > ')}`.trimEnd(),
      block(text, ''),
      '',
    );
  }
  if (excerpts.length + unread.length === 0) note(`${basename(path)} has no text.`);
  for (const { file, reason } of unread) note(`${file} ${reason}.`);
  if (unread.some(({ reason }) => reason.includes('Tesseract is not installed'))) {
    note((await import('../../apps/documents/host/extract/run-tool.ts')).ocrAdvice);
  }
}

async function load(path: string): Promise<Buffer> {
  const refuse = (reason: string) => new AmpError('AMP-1502', `${path} ${reason}.`);
  const fail = ({ code }: NodeJS.ErrnoException) =>
    Promise.reject(refuse(code === 'ENOENT' ? 'does not exist' : `cannot be read (${code})`));
  const info = await stat(path).catch(fail);
  if (!info.isFile()) throw refuse('is not a file');
  if (info.size > fileBytesMax) throw refuse(tooLargeReason);
  return readFile(path).catch(fail);
}
