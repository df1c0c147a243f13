/** The options of a shared folder, for `ampmesh share` and `ampmesh add`. */

import { existsSync } from 'node:fs';
import { dirname, isAbsolute, join, relative, resolve, sep } from 'node:path';
import { type Command, Option } from 'commander';
import type { SummaryKind } from '../../apps/documents/host/announce-summary.ts';
import type { Converters } from '../../apps/documents/host/extract/extracted.ts';
import { type Inclusion, inclusions } from '../../apps/sources/folder/inclusions.ts';
import { AmpError } from '../../protocol/errors.ts';
import { createEncodingOption, readEncodingFlag } from './encoding-flag.ts';

/** In a larger folder, patterns are not checked for matches. */
const checkedFilesMax = 50_000;

export interface FolderFlags {
  readonly name?: string;
  readonly with?: string;
  readonly open?: boolean;
  readonly force?: boolean;
  readonly readers?: string | undefined;
  readonly hosted?: 'allow' | 'forbid';
  readonly files?: boolean;
  readonly exclude?: readonly string[];
  readonly include?: string;
  readonly unmask?: string;
  readonly zone?: string;
  readonly encoding?: string;
  readonly timeFormat?: readonly string[];
  readonly logFormat?: readonly string[];
  readonly accept?: readonly string[];
  readonly keepLog?: string;
  readonly summary?: SummaryKind;
  readonly convert?: readonly string[];
  readonly embeddings?: string;
  readonly embeddingsModel?: string;
}

export const createConvertOption = () =>
  new Option(
    '--convert <type=command>',
    'read a file type through another program, as in "wpd=libreoffice" or "rst=pandoc -t gfm {input}". Repeat the flag for more types',
  ).argParser((value: string, before: readonly string[] = []) => [...before, value]);

export async function readConverters(given: readonly string[] = []): Promise<Converters> {
  const { checkConverters } = await import('../../apps/documents/host/extract/run-tool.ts');
  return checkConverters(
    given.map((converter) => [converter.replace(/=.*/s, ''), converter.replace(/^[^=]*=?/, '')]),
  );
}

export function addFolderFlags(command: Command): Command {
  return command
    .option(
      '--with <names>',
      'only these people, groups or DIDs may use it. Separate them with commas (see docs/access.md)',
    )
    .addOption(
      new Option(
        '--open',
        'let everybody in the mesh read it. In a mesh with people, a new share needs this or --with',
      ).conflicts('with'),
    )
    .option(
      '--readers <names>',
      'the machines, people or groups whose LLMs may read a private folder, besides yours and those of the person who asks',
    )
    .addOption(
      new Option('--hosted <rule>', 'whether hosted models may read a private folder').choices([
        'allow',
        'forbid',
      ]),
    )
    .option(
      '--files',
      'also let readers open the original files, including what ampmesh does not read in them',
    )
    .option(
      '--exclude <pattern>',
      'do not share these files. Give a path, or a .gitignore pattern such as "drafts/" or "*.old.*". Repeat the flag for more',
      (value: string, before: readonly string[] = []) => [...before, value],
    )
    .option(
      '--include <kinds>',
      'also share these, separated by commas: logs (compressed and large ones), journal (systemd), links (to logs elsewhere), databases (SQLite), history (git), repositories (the history of subfolders), deleted (files in that history), queries (SQL over a whole database, history or command), or none. A new share includes what it has, except links and deleted',
    )
    .option(
      '--unmask <fields>',
      'do not mask these fields, whose names only suggest credentials. Give names or table.column, separated by commas, or none',
    )
    .addOption(createEncodingOption())
    .option(
      '--zone <name>',
      "the time zone of logs that name none, such as UTC or Europe/Berlin (default: this machine's)",
    )
    .option(
      '--time-format <format>',
      'a further format of times in logs, such as "%d.%m.%y %Hh%M". Repeat the flag for more',
      (value: string, before: readonly string[] = []) => [...before, value],
    )
    .option(
      '--log-format <format>',
      "a further format of access logs: the string of nginx's log_format or Apache's LogFormat. Repeat the flag for more",
      (value: string, before: readonly string[] = []) => [...before, value],
    )
    .option(
      '--accept <pattern>',
      'let results be complete although these files are not fully read. Give a .gitignore pattern, or none. Repeat the flag for more',
      (value: string, before: readonly string[] = []) => [...before, value],
    )
    .option('--keep-log <days>', 'how long to keep the access log (default: 90)')
    .addOption(
      new Option(
        '--summary <kind>',
        'what the mesh learns about the folder\'s topics. "words", the default, publishes keywords and embeddings. "vectors" publishes only embeddings',
      ).choices(['words', 'vectors', 'none']),
    )
    .option(
      '--embeddings <url>',
      'let this OpenAI-compatible server compute the embeddings. It receives every passage and query. A key is read from AMPMESH_EMBEDDER_KEY',
    )
    .option('--embeddings-model <name>', 'the embedding model of that server')
    .addOption(createConvertOption());
}

/** Options that were not given are `undefined`. @throws AmpError AMP-1502 */
export async function readFolderFlags(flags: FolderFlags, folder?: string) {
  const { readAudienceFlag } = await import('../../apps/documents/host/audience-file.ts');
  const keepLogDays = flags.keepLog === undefined ? undefined : Number(flags.keepLog);
  const isDayCount = (days: number) => Number.isInteger(days) && days >= 1 && days <= 36_500;
  if (keepLogDays !== undefined && !isDayCount(keepLogDays)) {
    throw new AmpError('AMP-1502', '--keep-log must be from 1 to 36500 days.');
  }
  return {
    share: flags.files === true ? ('files' as const) : undefined,
    with: readAudienceFlag('--with', flags.with),
    readers: readAudienceFlag('--readers', flags.readers),
    hosted: flags.hosted && flags.hosted === 'allow',
    keepLogDays,
    exclude:
      flags.exclude &&
      (folder === undefined ? [...flags.exclude] : await readExclusions(flags.exclude, folder, flags.force)),
    include: flags.include === undefined ? undefined : readInclusions(flags.include),
    unmask: readUnmasked(flags.unmask),
    ...(await readTimeFlags(flags)),
    logFormats: flags.logFormat && (await readLogFormats(flags.logFormat)),
    accept: flags.accept?.filter((pattern) => pattern !== 'none'),
    summary: flags.summary,
    encoding: await readEncodingFlag(flags.encoding),
    converters: flags.convert && (await readConverters(flags.convert)),
    embeddings: readEmbeddings(flags),
  };
}

/** @throws AmpError AMP-1502 */
function readUnmasked(given: string | undefined): string[] | undefined {
  const fields = given === 'none' ? [] : given?.split(',').map((field) => field.trim());
  if (fields?.some((field) => field === '' || field.includes('*'))) {
    throw new AmpError(
      'AMP-1502',
      '--unmask takes names such as sync_token or orders.token, without wildcards.',
    );
  }
  return fields;
}

async function readTimeFlags({ zone, timeFormat }: FolderFlags) {
  const { compileTimeFormat, timeFormatAdvice } = await import(
    '../../apps/sources/kinds/log/time-formats.ts'
  );
  const { isTimeZone } = await import('../../apps/sources/kinds/log/time-zones.ts');
  if (zone !== undefined && !isTimeZone(zone)) {
    throw new AmpError('AMP-1502', `--zone takes a name such as UTC or Europe/Berlin, not "${zone}".`);
  }
  if (timeFormat?.every(compileTimeFormat) === false) throw new AmpError('AMP-1502', `${timeFormatAdvice}.`);
  return { zone, timeFormats: timeFormat && [...timeFormat] };
}

async function readLogFormats(given: readonly string[]): Promise<string[]> {
  const { compileLogFormat, logFormatAdvice } = await import(
    '../../apps/sources/kinds/log/requests/compile-format.ts'
  );
  const formats = given.filter((format) => format !== 'none');
  if (!formats.every(compileLogFormat)) throw new AmpError('AMP-1502', `${logFormatAdvice}.`);
  return formats;
}

function readInclusions(given: string): Inclusion[] {
  const names = given === 'none' ? [] : given.split(',').map((name) => name.trim());
  const unknown = names.find((name) => !inclusions.includes(name as Inclusion));
  if (unknown !== undefined) {
    throw new AmpError('AMP-1502', `--include takes ${inclusions.join(', ')} or none, not "${unknown}".`);
  }
  const needsHistory = names.includes('deleted') && !names.includes('repositories');
  return inclusions.filter(
    (inclusion) => names.includes(inclusion) || (inclusion === 'history' && needsHistory),
  );
}

/** @throws AmpError AMP-1502 for a pattern that matches nothing, because a typo would leave its files shared */
async function readExclusions(given: readonly string[], folder: string, isForced = false): Promise<string[]> {
  const { listFolder } = await import('../../apps/documents/host/list-folder.ts');
  const { default: ignore } = await import('ignore');
  const { files } = listFolder(folder, checkedFilesMax);
  function mayMatch(patterns: readonly string[]): boolean {
    const rules = ignore({ allowRelativePaths: true }).add(patterns);
    return files.length > checkedFilesMax || files.some(({ file }) => rules.ignores(file));
  }
  return given.flatMap((pattern) => {
    // A Mac can save "ä" as two code points, while a keyboard types one.
    const spellings = [...new Set([pattern, pattern.normalize('NFC'), pattern.normalize('NFD')])];
    const matching = spellings.map((spelling) => readExclusion(spelling, folder)).filter(mayMatch);
    if (matching.length === 0 && !pattern.startsWith('!') && !isForced) {
      const todo = 'Correct it. If it is for files that come later, add --force.';
      throw new AmpError(
        'AMP-1502',
        `--exclude "${pattern}" matches no file, so it would hide nothing.`,
        {},
        undefined,
        todo,
      );
    }
    return [...new Set([...readExclusion(pattern, folder), ...matching.flat()])];
  });
}

/** As a pattern, a path from the shell would match nothing. So a path inside the folder also gets its own pattern. */
function readExclusion(given: string, folder: string): readonly string[] {
  const inside = [resolve(given), resolve(folder, given)]
    .filter((path) => isAbsolute(given) || existsSync(path))
    .map((path) => relative(folder, path))
    .find((path) => path !== '' && path.split(sep)[0] !== '..' && !isAbsolute(path));
  const pattern = inside?.replaceAll(sep, '/').replaceAll(/[*[\]\\]/g, '\\$&');
  if (pattern === undefined) return [given];
  const isOnlyPath = !existsSync(join(folder, dirname(given)));
  // A leading # would start a comment, and a leading ! would share more.
  if (isOnlyPath || /^([#!]|\.\.?[/\\])/.test(given)) return [`/${pattern}`];
  return pattern === given.replace(/\/$/, '') ? [given] : [given, `/${pattern}`];
}

function readEmbeddings({ embeddings: url, embeddingsModel: model }: FolderFlags) {
  if (url === undefined && model === undefined) return undefined;
  if (url !== undefined && model !== undefined && /^https?:$/.test(URL.parse(url)?.protocol ?? '')) {
    return { url, model };
  }
  throw new AmpError('AMP-1502', 'Give both --embeddings, an http or https URL, and --embeddings-model.');
}
