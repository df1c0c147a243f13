/** `ampmesh search`: federated search over documents that stay on their owners' machines. */

import type { Command } from 'commander';
import { aboutMasked } from '../../apps/sources/client/about-masked.ts';
import { readLocalView } from '../../node/local/node-client.ts';
import { countOf } from '../../protocol/formatting/count-of.ts';
import { askService } from '../../server/service/service-client.ts';
import type { ShownSearch } from '../../server/web-api/search.ts';
import { findNodes, type NodeChoice } from '../connect/find-nodes.ts';
import { addNodeFlags } from '../flags/node-flags.ts';
import { onFlag } from '../flags/on-flag.ts';
import type { LineFlags } from '../sources/search-lines.ts';
import { silenceFlag } from '../sources/source-flags.ts';
import { exitCodes } from '../terminal/exit.ts';
import { block, json, note, print } from '../terminal/screen.ts';

interface SearchFlags extends NodeChoice, LineFlags {
  readonly follow: boolean;
  readonly limit: string;
  readonly timeout: string;
  readonly all?: boolean;
}

const weakShownMax = 3;
const usualTimeout = '5s';
const examples = `Examples:
  ampmesh search "When can Acme cancel the contract?"
  ampmesh search --grep "pool exhausted" -C 3 --since 1h
  ampmesh search --tail --regex "ERROR|FATAL" --on "web*"
  ampmesh search app.log --open "byte 81923" --owner logs
`;

export function addSearchCommand(program: Command): void {
  addNodeFlags(program.command('search'))
    .argument('[text...]', 'a question or keywords')
    .summary('find passages, or grep and tail logs, on all machines and without an LLM')
    .addHelpText('before', examples)
    .option(
      '--limit <count>',
      'number of passages to print, at most 50. With --grep: of lines, 100 unless given',
      '10',
    )
    .option('--grep', 'print the newest lines that contain exactly this text, and count all of them')
    .option('--regex', 'the same for a regular expression in the syntax of RE2')
    .option('--tail', 'print new log lines as they are written, until you press Ctrl-C')
    .option('--open <place>', 'print a cited line, byte, row or commit. The text is the name of its file')
    .option('-i, --ignore-case', 'with --grep, --regex or --tail: ignore case')
    .option(
      '-C, --context <lines>',
      'with --grep, --regex or --open: also print this many lines before and after',
    )
    .option(...onFlag)
    .option(
      '--all',
      'search every shared folder. By default, only the folders whose topics best match your text are searched',
    )
    .option('--owner <names>', 'search only these owners. Give their names or DIDs, separated by commas')
    .option(
      '--path <pattern>',
      'search only this file or folder. "*" matches any characters, as in "contracts/*.pdf"',
    )
    .option('--since <time>', 'search only from this time on: 30m, 08:05, YYYY, YYYY-MM or YYYY-MM-DD')
    .option('--until <time>', 'search only up to this time')
    .option('--no-follow', 'do not search again for the names in the best passages')
    .option('--timeout <time>', 'how long to wait for the results from each shared folder', usualTimeout)
    .option(silenceFlag[0], `with --grep or --regex: ${silenceFlag[1]}`)
    .option(
      '--as-me',
      'also search documents that are shared privately with you. The command identifies you by the id that "ampmesh whoami" prints',
    )
    .action(search);
}

async function search(words: readonly string[], flags: SearchFlags, command: Command): Promise<void> {
  const text = words.join(' ');
  if (words.length === 0 && flags.tail !== true) command.error("error: missing required argument 'text'");
  const hasLineFlags =
    (flags.grep ?? flags.regex ?? flags.tail ?? flags.open ?? flags.ignoreCase ?? flags.context) !==
    undefined;
  if (hasLineFlags) {
    const given = (name: 'limit' | 'timeout') =>
      command.getOptionValueSource(name) === 'default' ? undefined : flags[name];
    const { searchLines } = await import('../sources/search-lines.ts');
    return searchLines(text, { ...flags, limit: given('limit'), timeout: given('timeout') });
  }

  const { notes, ...result } = (await searchInService(text, flags)) ?? (await searchAsAgent(text, flags));
  const isFound = result.passages.some(({ isWeak }) => !isWeak);
  if (!isFound) process.exitCode = exitCodes.failure;
  if (flags.json === true) {
    return print(
      json({
        ...result,
        passages: result.passages.map(({ citation, details, isWeak, ...passage }) => passage),
      }),
    );
  }
  if (!isFound && result.passages.length > 0) note('The nearest passages are weak matches:', '');
  for (const passage of result.passages.slice(0, isFound ? undefined : weakShownMax)) {
    print(
      `${passage.score.toFixed(2)}  ${passage.citation}${passage.isWeak ? ' (weak match)' : ''}`,
      ...passage.details.map((line) => block(`(${line})`, '      ')),
      block(passage.text, '      '),
      '',
    );
  }
  note(`Asked ${result.asked} of ${countOf(result.owners, 'owner')}.`, ...notes);
  if (!isFound && result.owners > 0) note(aboutMasked);
}

const readScope = ({ all, on, owner, follow, path, since, until }: SearchFlags) => ({
  all,
  on,
  path,
  since,
  until,
  owners: owner?.split(',').map((name) => name.trim()),
  followLinks: follow,
});

/**
 * Lets the service's node search, because loading the client takes longer than a search. Returns `undefined` if the search
 * needs an agent of its own, or if the node refuses: that agent then gets the precise error.
 */
async function searchInService(text: string, flags: SearchFlags): Promise<ShownSearch | undefined> {
  const { limit, asMe, timeout } = flags;
  if (asMe === true || timeout !== usualTimeout || !/^\d+$/.test(limit)) return undefined;
  const httpUrl = (await askService())?.node.httpUrl;
  const node = httpUrl === undefined ? undefined : findNodes(flags, 'agent')[0];
  if (node === undefined || node.httpUrl !== httpUrl) return undefined;
  const body = { text, limit: Number(limit), ...readScope(flags) };
  return readLocalView<ShownSearch>(node, '/page/search', body);
}

async function searchAsAgent(text: string, flags: SearchFlags): Promise<ShownSearch> {
  const [{ searchSources }, { showSearch }, { asAgent }, { readSpanMs, readWhole }] = await Promise.all([
    import('../../apps/sources/client/index.ts'),
    import('../../server/web-api/search.ts'),
    import('../connect/as-agent.ts'),
    import('../jobs/as-person.ts'),
  ]);
  const init = {
    limit: readWhole('--limit', flags.limit),
    timeoutMs: readSpanMs('--timeout', flags.timeout),
    ...readScope(flags),
  };
  const key =
    flags.asMe === true ? await (await import('../connect/person-key.ts')).openPersonKey() : undefined;
  return asAgent(flags, key, async (agent) => showSearch(await searchSources(agent, text, init)));
}
