/** Lets an owner look before sharing: the preview of `add --dry-run`, and the questions of `add` in a terminal. */
import { tableName } from '../../apps/documents/client/file-schemas.ts';
import { tableOfFile } from '../../apps/masking/mask-file.ts';
import { normalizeField } from '../../apps/masking/masker/fields.ts';
import type { RecordsPreview, TablePreview } from '../../apps/sources/serve/preview-share.ts';
import { AmpError } from '../../protocol/errors.ts';
import { countOf } from '../../protocol/formatting/count-of.ts';
import { printableLine } from '../../protocol/formatting/printable.ts';
import { suggest } from '../../protocol/formatting/suggest.ts';
import type { SharePreview } from '../../server/service/preview-folder.ts';
import { describePending } from '../access/describe-pending.ts';
import { askLine } from '../terminal/confirm.ts';
import { json, note, print, table } from '../terminal/screen.ts';

export interface ReviewFlags {
  readonly tables?: string | undefined;
  readonly mask?: string | undefined;
  readonly dryRun?: boolean;
  readonly yes?: boolean;
  readonly json?: boolean | undefined;
}

/** A person waits for the short form. */
export const shortFormMs = 8_000;
const filesShownMax = 40;

export const noFiles = { fileCount: 0, files: [], withheld: [] } as const;

export function readNames(text: string | undefined): string[] | undefined {
  return text === 'none' ? [] : text?.split(',').map((item) => item.trim());
}

export function mayAsk({ yes, json: isJson, dryRun }: ReviewFlags): boolean {
  const isUnattended = yes || isJson || dryRun || process.env.CI;
  return !isUnattended && process.stdin.isTTY && process.stdout.isTTY && process.stderr.isTTY;
}

export function showPreview(preview: SharePreview, flags: ReviewFlags): void {
  if (flags.json === true) return print(json(preview));
  const { target, audience, fileCount, files, withheld, logs, tables } = preview;
  const waiting = new Set(preview.waiting?.map(({ name }) => name));
  const mark = (file: string) => (waiting.has(file) ? `${file} (waits for consent)` : file);

  print(`${printableLine(target)} would be shared with ${audience?.join(', ') ?? 'the whole mesh'}.`);
  if (fileCount > 0) {
    print(
      '',
      `${countOf(fileCount, 'file')}:`,
      ...files.slice(0, filesShownMax).map(({ file }) => `  ${printableLine(mark(file))}`),
    );
  }
  if (fileCount > filesShownMax) print(`  and ${fileCount - filesShownMax} more. --json lists up to 1,000.`);
  for (const { path, reason } of withheld) print(printableLine(`Left out: ${path} ${reason}.`));

  for (const { name, sample } of logs) print('', printableLine(`Log ${name}:`), `  ${printableLine(sample)}`);
  for (const { name, file, columns, samples } of tables) {
    print(
      '',
      printableLine(`Table ${name} in ${mark(file)}:`),
      table(
        columns.map((column) => column.name),
        samples.map((row) => row.map((cell) => cell ?? 'NULL')),
      ),
    );
  }

  print(
    '',
    ...describeRest(preview),
    ...describePending('These are withheld until you run "ampmesh access consent NAME":', preview),
    'Nothing was added. Choose with --with, --exclude, --tables and --mask.',
  );
}

function describeRest({ history, gaps }: RecordsPreview): string[] {
  const findings = (history?.findings ?? []).map(
    ({ file, commit, lineCount }) =>
      `A credential is masked in ${countOf(lineCount, 'line')} of ${file}, in commit ${commit.slice(0, 8)}.`,
  );
  return [
    ...(history ? [`Git history: ${countOf(history.commitCount, 'commit')}.`] : []),
    ...findings,
    ...gaps,
  ].map((line) => printableLine(line));
}

/** Returns the flag that the answer stands for. @throws AmpError AMP-1502 without an answer */
export async function askForAudience(): Promise<{ readonly with: string } | { readonly open: true }> {
  const answer = await askLine(
    'Who may read it? Name people or groups, or type "me", or "all" for the whole mesh:',
  );
  if (answer === '') {
    throw new AmpError(
      'AMP-1502',
      'Nothing was added.',
      {},
      undefined,
      'Give --with, or --open for the whole mesh.',
    );
  }
  return answer === 'all' ? { open: true } : { with: answer };
}

/** Shows the short form, and returns the flags that the answers stand for. @throws AmpError AMP-1502 without an answer */
export async function askForChoices(preview: RecordsPreview, given: ReviewFlags, hasDatabase: boolean) {
  for (const { name, file, columns } of preview.tables) {
    const names = columns.map((column) => (column.isMasked ? `${column.name} (masked)` : column.name));
    note(printableLine(`Table ${name} in ${file}: ${names.join(', ')}`));
  }
  note(
    ...describeRest(preview),
    '--dry-run also shows the files and samples. --with and --open skip these questions.',
  );

  const audience = await askForAudience();
  const ask = async (question: string) => (hasDatabase && (await askLine(question))) || undefined;
  return {
    yes: true,
    ...audience,
    tables: given.tables ?? (await ask('Which tables, separated by commas? [all]')),
    mask: given.mask ?? (await ask('Which further columns should be masked, as in users.email? [none]')),
  };
}

/** A mistyped column would stay readable. @throws AmpError AMP-1502 */
export function checkChoices({ tables }: RecordsPreview, flags: ReviewFlags): void {
  // In SQL, namesakes have their file's name as a prefix. The choices use a table's own name.
  const named = tables.map((preview) => ({ ...preview, name: ownNameOf(preview) }));
  const known = {
    tables: ['all', ...named.map(({ name }) => name)],
    mask: [
      'none',
      ...named.flatMap(({ name, columns }) =>
        columns.flatMap((column) => [column.name, `${name}.${column.name}`]),
      ),
    ],
  };

  for (const flag of ['tables', 'mask'] as const) {
    const unknown = readNames(flags[flag])?.find(
      (candidate) => !known[flag].some((name) => normalizeField(name) === normalizeField(candidate)),
    );
    if (unknown !== undefined) {
      throw new AmpError(
        'AMP-1502',
        `Nothing was added. --${flag}: it shares no ${flag === 'mask' ? 'column' : 'table'} "${unknown}".${suggest(unknown, known[flag])}`,
      );
    }
  }
}

function ownNameOf({ name, file }: TablePreview): string {
  if (tableName.test(file)) return tableOfFile(file);
  const prefix = `${file}_`.toLowerCase().replaceAll(/[^\p{L}\p{M}\d]+/gu, '_');
  return name.startsWith(prefix) ? name.slice(prefix.length) : name;
}
