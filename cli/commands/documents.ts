/** `ampmesh share`, `search` and `whoami`: federated search over documents that stay on their owners' machines. */

import { basename, resolve } from 'node:path';
import { type Command, Option } from 'commander';
import type { SummaryKind } from '../../agents/documents/announce-summary.ts';
import { readAudienceFlag } from '../../agents/documents/audience-file.ts';
import {
  checkFilter,
  citePassage,
  type DocumentFilter,
  describeGaps,
  describePassage,
  hasRelevantPassage,
  relevantScoreMin,
  searchDocuments,
} from '../../client/documents/index.ts';
import { countOf } from '../../protocol/count-of.ts';
import { AmpError } from '../../protocol/errors.ts';
import { asAgent } from '../as-agent.ts';
import { exitCodes } from '../exit.ts';
import type { NodeChoice } from '../find-nodes.ts';
import { readSpanMs, readWhole } from '../jobs/as-person.ts';
import { addNodeFlags } from '../node-flags.ts';
import { openPersonKey } from '../person-key.ts';
import { block, json, note, print } from '../screen.ts';
import { createConvertOption, readConverters } from './read.ts';

interface ShareFlags extends NodeChoice {
  readonly name?: string;
  readonly with?: string;
  readonly readers?: string;
  readonly hosted?: 'allow' | 'forbid';
  readonly files?: boolean;
  readonly keepLog?: string;
  readonly summary: SummaryKind;
  readonly convert?: readonly string[];
  readonly embeddings?: string;
  readonly embeddingsModel?: string;
}

interface SearchFlags extends NodeChoice, DocumentFilter {
  readonly owner?: string;
  readonly follow: boolean;
  readonly limit: string;
  readonly timeout: string;
  readonly all?: boolean;
  readonly asMe?: boolean;
}

const weakShownMax = 3;

export function addDocumentCommands(program: Command): void {
  addNodeFlags(program.command('share'))
    .argument(
      '<folder>',
      'a folder with Markdown, text, HTML, PDF, Word, spreadsheet, slide or source code files',
    )
    .summary('let the mesh search a folder; the files stay on this machine')
    .addHelpText(
      'before',
      'Examples:\n  ampmesh share ./contracts       serves passages until Ctrl-C; see docs/documents.md\n',
    )
    .option(
      '--name <name>',
      'name of the shared folder in the mesh. ampmesh appends a number, so "handbook" becomes "handbook-0" (default: the name of the folder)',
    )
    .option(
      '--with <names>',
      'make the folder private: only these people, groups or DIDs may search it. Separate them with commas (see docs/private-folders.md)',
    )
    .option(
      '--readers <names>',
      'whose LLM agents may read a private folder, besides yours and those of the person who asks',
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
    .option('--keep-log <days>', 'how long to keep the access log (default: 90)')
    .addOption(
      new Option(
        '--summary <kind>',
        'what the mesh learns about the folder\'s topics. "words" publishes keywords and embeddings. "vectors" publishes only embeddings',
      )
        .choices(['words', 'vectors', 'none'])
        .default('words'),
    )
    .option(
      '--embeddings <url>',
      'let this OpenAI-compatible server compute the embeddings. It receives every passage and query. A key is read from AMPMESH_EMBEDDER_KEY',
    )
    .option('--embeddings-model <name>', 'the embedding model of that server')
    .addOption(createConvertOption())
    .action(share);
  addNodeFlags(program.command('search'))
    .argument('<text...>', 'a question or keywords')
    .summary('find passages in the documents of the whole mesh, without an LLM')
    .addHelpText('before', 'Examples:\n  ampmesh search "When can Acme cancel the contract?"\n')
    .option('--limit <count>', 'number of passages to print, at most 50', '10')
    .option(
      '--all',
      'search every shared folder. By default, only the folders whose topics best match your text are searched',
    )
    .option('--owner <names>', 'search only these owners. Give their names or DIDs, separated by commas')
    .option(
      '--path <pattern>',
      'search only this file or folder. "*" matches any characters, as in "contracts/*.pdf"',
    )
    .option('--since <date>', 'search only documents of this date or later: YYYY, YYYY-MM or YYYY-MM-DD')
    .option('--until <date>', 'search only documents of this date or earlier')
    .option('--no-follow', 'do not search again for the names in the best passages')
    .option('--timeout <time>', 'how long to wait for the results from each shared folder', '5s')
    .option(
      '--as-me',
      'also search documents that are shared privately with you. The command identifies you by the id that "ampmesh whoami" prints',
    )
    .action(search);
  program
    .command('whoami')
    .summary('print your id (DID), so that others can share documents with you')
    .addHelpText('before', 'Examples:\n  ampmesh whoami\n')
    .action(async () => print((await openPersonKey()).did));
}

async function share(given: string, flags: ShareFlags): Promise<void> {
  const { checkFolder } = await import('../../agents/documents/serve-folder.ts');
  const { createShareKind } = await import('../../agents/documents/share-kind.ts');
  const { runAgentsOf } = await import('./agent.ts');
  const folder = checkFolder(resolve(given));
  const keepLogDays = readWhole('--keep-log', flags.keepLog);
  if (keepLogDays !== undefined && (keepLogDays < 1 || keepLogDays > 36_500))
    throw new AmpError('AMP-1502', '--keep-log must be from 1 to 36500 days.');
  const access = {
    with: readAudienceFlag('--with', flags.with),
    readers: readAudienceFlag('--readers', flags.readers),
    hosted: flags.hosted && flags.hosted === 'allow',
    keepLogDays,
  };
  const name =
    basename(folder)
      .replaceAll(/^[^\p{L}\p{N}]+|[^\p{L}\p{N} ._-]/gu, '')
      .slice(0, 56) || 'documents';
  const knowledge = {
    folder,
    share: flags.files === true ? 'files' : 'passages',
    ...access,
    summary: flags.summary,
    converters: await readConverters(flags.convert),
    embeddings: readEmbeddings(flags),
  } as const;
  await runAgentsOf([createShareKind(name, knowledge)], flags, {
    first: 0,
    count: 1,
    seconds: undefined,
  });
}

function readEmbeddings({ embeddings: url, embeddingsModel: model }: ShareFlags) {
  if (url === undefined && model === undefined) return undefined;
  if (url !== undefined && model !== undefined && /^https?:$/.test(URL.parse(url)?.protocol ?? ''))
    return { url, model };
  throw new AmpError('AMP-1502', 'Give both --embeddings, an http or https URL, and --embeddings-model.');
}

async function search(words: readonly string[], flags: SearchFlags): Promise<void> {
  const init = {
    limit: readWhole('--limit', flags.limit),
    timeoutMs: readSpanMs('--timeout', flags.timeout),
    all: flags.all,
    owners: flags.owner?.split(',').map((one) => one.trim()),
    followLinks: flags.follow,
    ...checkFilter(flags),
  };
  await asAgent(flags, flags.asMe === true ? await openPersonKey() : undefined, async (agent) => {
    const result = await searchDocuments(agent, words.join(' '), init);
    const isFound = hasRelevantPassage(result);
    if (!isFound) process.exitCode = exitCodes.failure;
    if (flags.json === true) return print(json(result));
    if (!isFound && result.passages.length > 0) note('The nearest passages are weak matches:', '');
    for (const passage of result.passages.slice(0, isFound ? undefined : weakShownMax))
      print(
        `${passage.score.toFixed(2)}  ${citePassage(passage)}${passage.score < relevantScoreMin ? ' (weak match)' : ''}`,
        ...describePassage(passage).map((line) => block(`(${line})`, '      ')),
        block(passage.text, '      '),
        '',
      );
    note(`Asked ${result.asked} of ${countOf(result.owners, 'owner')}.`, ...describeGaps(result));
  });
}
