/** `ampmesh query`: read-only SQL over all sources, or at each of them. */
import { type Command, Option } from 'commander';
import { describeLack } from '../../apps/sources/client/describe-coverage.ts';
import { AmpError } from '../../protocol/errors.ts';
import { countOf } from '../../protocol/formatting/count-of.ts';
import { stringifyCsv } from '../../protocol/formatting/csv.ts';
import type { QueryResult, SourceQuery } from '../../protocol/sources/index.ts';
import { describeWindow, hasBound, readWindow } from '../../protocol/sources/window.ts';
import { addNodeFlags } from '../flags/node-flags.ts';
import { onFlag } from '../flags/on-flag.ts';
import {
  readScope,
  reportCoverage,
  runOperation,
  type SourceFlags,
  silenceFlag,
} from '../sources/source-flags.ts';
import { block, json, note, print, table } from '../terminal/screen.ts';

interface QueryFlags extends SourceFlags, Pick<SourceQuery, 'whole' | 'explain' | 'merge' | 'contains'> {
  readonly csv?: boolean;
}

/** Aligning more rows would take long, and nobody reads them. */
const alignedRowsMax = 1_000;
const examples = `Examples:
  ampmesh query                 lists the tables and logs of all machines
  ampmesh query --whole "SELECT status, count(*) FROM requests GROUP BY ALL" --since 1h
  ampmesh query --whole "SELECT country, median(bytes) FROM requests JOIN customers ON username = login GROUP BY ALL"
  ampmesh query "SELECT count(*) FROM lines"    one result for each source

It exits with 1 if a machine, a file or a part of the result is missing. See docs/sources.md#query-all-machines.
`;

export function addQueryCommand(program: Command): void {
  addNodeFlags(program.command('query'))
    .argument(
      '[sql...]',
      'a SELECT in the dialect of DuckDB. A merge can read several, each given as "NAME=SELECT …"',
    )
    .summary('count, compare and join logs, databases and history on all machines, with SQL')
    .addHelpText('before', examples)
    .option('--whole', 'run one statement over the rows of all sources, as if they were in one database')
    .option('--explain', 'with --whole: show what each source would be asked')
    .option(
      '--merge <sql>',
      'instead of --whole: a second query over the results of all sources, which form the table "parts"',
    )
    .option(...onFlag)
    .option('--owner <names>', 'ask only these sources, separated by commas')
    .option('--path <pattern>', 'read only these files, as in "access.log*"')
    .option('--contains <text>', 'read only the lines that contain this text')
    .option('--since <time>', 'read only from this time on: 30m, 08:05, 2026-03-09 or 2026-03-09T08:05Z')
    .option('--until <time>', 'read only up to this time')
    .option('--timeout <time>', 'how long each source may work, up to 4m (default: 35s)')
    .option(...silenceFlag)
    .option('--as-me', 'also ask the sources that are shared with the id that "ampmesh whoami" prints')
    .addOption(new Option('--csv', 'print the rows as CSV').conflicts('json'))
    .action(query);
}

async function query(words: readonly string[], flags: QueryFlags): Promise<void> {
  const { whole, explain, merge, contains } = flags;
  if (words.length === 0) {
    const hasQueryFlags = (whole ?? explain ?? merge ?? contains ?? flags.csv) !== undefined;
    if (hasQueryFlags) {
      throw new AmpError('AMP-1502', '--whole, --explain, --merge, --contains and --csv need a query.');
    }
    const catalogue = await runOperation(flags, 'catalogue', readScope(flags));
    const { describeCatalogue } = await import('../../apps/sources/client/catalogue.ts');
    print(flags.json === true ? json(catalogue) : block(describeCatalogue(catalogue)));
    return reportCoverage(catalogue.coverage);
  }

  const request = { sql: readQueries(words), whole, explain, merge, contains, ...readScope(flags) };
  const window = readWindow(request, Date.now());
  const result = await runOperation(flags, 'query', request, (early) => printRows(early, flags));
  if (flags.json === true) {
    print(json(result));
  } else if (explain && !flags.csv) {
    for (const [name, place, sql] of result.rows) print(`${name}, at ${place}:`, block(String(sql), '  '));
  } else {
    printRows(result, flags);
  }
  if (explain && result.coverage.isComplete) return;

  const { sources } = result.coverage;
  const sentCount = sources.reduce((sum, { rowCount = 0 }) => sum + rowCount, 0);
  const senderCount = new Set(sources.map(({ machine, source }) => `${source} on ${machine}`)).size;
  reportCoverage(result.coverage, `${countOf(senderCount, 'source')} sent ${countOf(sentCount, 'row')}.`);
  if (hasBound(window)) note(`The window is ${describeWindow(window)}.`);
}

function readQueries(words: readonly string[]): SourceQuery['sql'] {
  const pairs = words.map((word) => /^\s*(\w+)\s*=(.+)$/s.exec(word)?.slice(1));
  if (words.length === 1 && pairs[0] === undefined) return words[0]!;

  const named = Object.fromEntries(pairs.filter((pair) => pair !== undefined));
  if (Object.keys(named).length === words.length) return named;
  throw new AmpError(
    'AMP-1502',
    'Put the query in quotes. Give each of several queries its own name: "NAME=SELECT …".',
  );
}

function printRows({ columns, rows, coverage }: QueryResult, { csv }: QueryFlags): void {
  if (columns.length === 0) return;
  const head = columns.map(({ name }) => name);
  const cells = rows.map((row) => row.map((value) => String(value ?? (csv ? '' : 'NULL'))));
  const lack = describeLack(coverage);

  if (csv === true) {
    print(block(stringifyCsv([head, ...cells], '\n').slice(0, -1)));
    for (const line of lack) note(line);
    return;
  }
  for (let at = 0; at === 0 || at < cells.length; at += alignedRowsMax) {
    print(table(head, cells.slice(at, at + alignedRowsMax)));
  }
  for (const line of lack) print(line);
}
