/** `ampmesh query`: read-only SQL at every source, and a merge of the results. */
import { type Command, Option } from 'commander';
import { describeCatalogue, describeLack } from '../../apps/sources/client/index.ts';
import { countOf } from '../../protocol/count-of.ts';
import { stringifyCsv } from '../../protocol/csv.ts';
import { AmpError } from '../../protocol/errors.ts';
import {
  describeWindow,
  hasBound,
  type QueryResult,
  readWindow,
  type SourceQuery,
} from '../../protocol/sources/index.ts';
import { addNodeFlags } from '../node-flags.ts';
import { onFlag } from '../on-flag.ts';
import { block, json, note, print, table } from '../screen.ts';
import { readScope, reportCoverage, type SourceFlags, withSources } from '../source-flags.ts';

interface QueryFlags extends SourceFlags, Pick<SourceQuery, 'merge' | 'contains'> {
  readonly csv?: boolean;
}

/** Aligning more rows would take long, and nobody reads them. */
const alignedRowsMax = 1_000;
const examples = `Examples:
  ampmesh query                 lists the tables and logs of all machines
  ampmesh query "SELECT count(*) FROM lines WHERE text LIKE '%timeout%'" --since 1h
  ampmesh query "SELECT status, count(*) n FROM requests GROUP BY ALL" \\
    --merge "SELECT status, sum(n) FROM parts GROUP BY ALL"

It exits with 1 if a machine, a file or a part of the result is missing. See docs/query.md.
`;

export function addQueryCommand(program: Command): void {
  addNodeFlags(program.command('query'))
    .argument(
      '[sql...]',
      'a SELECT in the dialect of DuckDB. To join across sources, give several as "NAME=SELECT …"',
    )
    .summary('count, compare and join logs, databases and history on all machines, with SQL')
    .addHelpText('before', examples)
    .option('--merge <sql>', 'a second query over the results of all sources, which form the table "parts"')
    .option(...onFlag)
    .option('--owner <names>', 'ask only these sources, separated by commas')
    .option('--path <pattern>', 'read only these files, as in "access.log*"')
    .option('--contains <text>', 'read only the lines that contain this text')
    .option('--since <time>', 'read only from this time on: 30m, 08:05, 2026-03-09 or 2026-03-09T08:05Z')
    .option('--until <time>', 'read only up to this time')
    .option('--timeout <time>', 'how long each source may work, up to 4m (default: 35s)')
    .option('--as-me', 'also ask the sources that are shared with the id that "ampmesh whoami" prints')
    .addOption(new Option('--csv', 'print the rows as CSV').conflicts('json'))
    .action(query);
}

async function query(words: readonly string[], flags: QueryFlags): Promise<void> {
  const { merge, contains } = flags;
  if (words.length === 0) {
    if ((merge ?? contains ?? flags.csv) !== undefined)
      throw new AmpError('AMP-1502', '--merge, --contains and --csv need a query.');
    const catalogue = await withSources(flags, (sources) => sources.catalogue(readScope(flags)));
    print(flags.json === true ? json(catalogue) : block(describeCatalogue(catalogue)));
    return reportCoverage(catalogue.coverage);
  }

  const request = { sql: readQueries(words), merge, contains, ...readScope(flags) };
  const window = readWindow(request, Date.now());
  const result = await withSources(flags, (sources) => sources.query(request));
  if (flags.json === true) print(json(result));
  else printRows(result, flags);

  const { sources } = result.coverage;
  const sentCount = sources.reduce((sum, { rowCount = 0 }) => sum + rowCount, 0);
  reportCoverage(result.coverage, `${countOf(sources.length, 'source')} sent ${countOf(sentCount, 'row')}.`);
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
  for (let at = 0; at === 0 || at < cells.length; at += alignedRowsMax)
    print(table(head, cells.slice(at, at + alignedRowsMax)));
  for (const line of lack) print(line);
}
