/** `ampmesh search`: federated search over documents that stay on their owners' machines. */
import type { Command } from 'commander';
import type { DocumentFilter } from '../../apps/documents/client/index.ts';
import { readLocalView } from '../../node/local/node-client.ts';
import { countOf } from '../../protocol/count-of.ts';
import { askService } from '../../server/service/service-client.ts';
import type { ShownSearch } from '../../server/web-api/search.ts';
import { exitCodes } from '../exit.ts';
import { findNodes, type NodeChoice } from '../find-nodes.ts';
import { addNodeFlags } from '../node-flags.ts';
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
const usualTimeout = '5s';

export function addSearchCommand(program: Command): void {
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
    .option('--timeout <time>', 'how long to wait for the results from each shared folder', usualTimeout)
    .option(
      '--as-me',
      'also search documents that are shared privately with you. The command identifies you by the id that "ampmesh whoami" prints',
    )
    .action(search);
}

async function search(words: readonly string[], flags: SearchFlags): Promise<void> {
  const text = words.join(' ');
  const { notes, ...result } = (await searchInService(text, flags)) ?? (await searchAsAgent(text, flags));
  const isFound = result.passages.some(({ isWeak }) => !isWeak);
  if (!isFound) process.exitCode = exitCodes.failure;
  if (flags.json === true)
    return print(
      json({
        ...result,
        passages: result.passages.map(({ citation, details, isWeak, ...passage }) => passage),
      }),
    );
  if (!isFound && result.passages.length > 0) note('The nearest passages are weak matches:', '');
  for (const passage of result.passages.slice(0, isFound ? undefined : weakShownMax))
    print(
      `${passage.score.toFixed(2)}  ${passage.citation}${passage.isWeak ? ' (weak match)' : ''}`,
      ...passage.details.map((line) => block(`(${line})`, '      ')),
      block(passage.text, '      '),
      '',
    );
  note(`Asked ${result.asked} of ${countOf(result.owners, 'owner')}.`, ...notes);
}

const readScope = ({ all, owner, follow }: SearchFlags) => ({
  all,
  owners: owner?.split(',').map((one) => one.trim()),
  followLinks: follow,
});

/**
 * Lets the service's node search, because loading the client takes longer than a search. Returns `undefined` if the search
 * needs an agent of its own, or if the node refuses: that agent then gets the precise error.
 */
async function searchInService(text: string, flags: SearchFlags): Promise<ShownSearch | undefined> {
  const { limit, path, since, until, asMe, timeout } = flags;
  if (asMe === true || timeout !== usualTimeout || !/^\d+$/.test(limit)) return undefined;
  const httpUrl = (await askService())?.node.httpUrl;
  const node = httpUrl === undefined ? undefined : findNodes(flags, 'agent')[0];
  if (node === undefined || node.httpUrl !== httpUrl) return undefined;
  const body = { text, limit: Number(limit), path, since, until, ...readScope(flags) };
  return readLocalView<ShownSearch>(node, '/page/search', body);
}

async function searchAsAgent(text: string, flags: SearchFlags): Promise<ShownSearch> {
  const [{ checkFilter, searchDocuments }, { showSearch }, { asAgent }, { readSpanMs, readWhole }] =
    await Promise.all([
      import('../../apps/documents/client/index.ts'),
      import('../../server/web-api/search.ts'),
      import('../as-agent.ts'),
      import('../jobs/as-person.ts'),
    ]);
  const init = {
    limit: readWhole('--limit', flags.limit),
    timeoutMs: readSpanMs('--timeout', flags.timeout),
    ...readScope(flags),
    ...checkFilter(flags),
  };
  const key = flags.asMe === true ? await (await import('../person-key.ts')).openPersonKey() : undefined;
  return asAgent(flags, key, async (agent) => showSearch(await searchDocuments(agent, text, init)));
}
