/** `ampmesh share`, `search` and `whoami`: federated search over documents that stay on their owners' machines. */

import { basename, resolve } from 'node:path';
import type { Command } from 'commander';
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
import { asAgent } from '../as-agent.ts';
import { exitCodes } from '../exit.ts';
import type { NodeChoice } from '../find-nodes.ts';
import { addFolderFlags, type FolderFlags, readFolderFlags } from '../folder-flags.ts';
import { readSpanMs, readWhole } from '../jobs/as-person.ts';
import { addNodeFlags } from '../node-flags.ts';
import { openPersonKey } from '../person-key.ts';
import { block, json, note, print } from '../screen.ts';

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
  addFolderFlags(addNodeFlags(program.command('share')))
    .argument(
      '<folder>',
      'a folder with Markdown, text, HTML, PDF, Word, spreadsheet, slide or source code files',
    )
    .summary('let the mesh search a folder; the files stay on this machine')
    .addHelpText(
      'before',
      'Examples:\n  ampmesh share ./contracts       serves passages until Ctrl-C; see docs/documents.md\n  ampmesh add ./contracts         keeps the folder shared, also after a reboot\n',
    )
    .option(
      '--name <name>',
      'name of the shared folder in the mesh. ampmesh appends a number, so "handbook" becomes "handbook-0" (default: the name of the folder)',
    )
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

async function share(given: string, flags: FolderFlags & NodeChoice): Promise<void> {
  const { checkFolder } = await import('../../agents/documents/serve-folder.ts');
  const { createShareKind } = await import('../../agents/documents/share-kind.ts');
  const { runAgentsOf } = await import('./agent.ts');
  const folder = checkFolder(resolve(given));
  const name =
    basename(folder)
      .replaceAll(/^[^\p{L}\p{N}]+|[^\p{L}\p{N} ._-]/gu, '')
      .slice(0, 56) || 'documents';
  const { share = 'passages', ...options } = await readFolderFlags(flags);
  const knowledge = { folder, share, ...options } as const;
  await runAgentsOf([createShareKind(name, knowledge)], flags, {
    first: 0,
    count: 1,
    seconds: undefined,
  });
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
