/** Creates the views `lines` and `requests` over a share's masked segments. */
import { countOf } from '../../../protocol/formatting/count-of.ts';
import { hasBound, joinWindows, quoteText } from '../../../protocol/sources/index.ts';
import { listNames } from '../client/describe-coverage.ts';
import { type Input, kindOf } from '../kinds/index.ts';
import { sampleLines } from '../kinds/log/read-log.ts';
import { createRequestReader } from '../kinds/log/requests/request-reader.ts';
import { withLines } from '../scan/open-lines.ts';
import { lacksConsent, noConsent } from '../scan/order.ts';
import { cacheLines, isWanted, type Segment } from './cache-lines.ts';
import { reportDroppedUnits } from './dropped-units.ts';
import { type LineFacts, lineColumns } from './line-segments.ts';
import { type QueryContext, selectNames, selectParquet, selectWindow } from './query-context.ts';
import { compareFacilities, selectUncopied, withoutCopies } from './repeated-lines.ts';
import { listRequestGaps } from './request-gaps.ts';

const noRows = `(SELECT '' AS kind, ${Object.entries(lineColumns).map(([name, type]) => `NULL::${type} AS "${name}"`)} LIMIT 0)`;
const maskableColumns = ['text', 'path', 'query', 'username', 'referer', 'agent'];
const filesNamedMax = 3;

/** Returns false if the share lacks a view that the query names. */
export async function loadLines(context: QueryContext): Promise<boolean> {
  const { db, order, names } = context;
  const inputs = await withoutCopies(await chooseInputs(context), context);
  const selectUnrepeated = compareFacilities(inputs, context);
  const usesColumn = (name: string) => {
    if (names.usesColumn(name)) return true;
    if (name === 'text') return selectUnrepeated !== undefined;
    return name === 'line' && inputs[0]?.kind === 'output';
  };
  const segments = await cacheLines(inputs, { ...context, names: { ...names, usesColumn } });
  const hasRequests = segments.some(({ facts }) => facts.some(({ requestCount }) => requestCount > 0));
  if (names.tables.has('requests')) {
    context.gaps.push(
      ...listRequestGaps(
        segments.flatMap(({ facts }) => facts),
        context,
      ),
    );
  }
  const lacksRows = names.tables.has('requests') ? !hasRequests : inputs.length === 0;
  if (lacksRows) return false;

  const paths = segments.filter((segment) => isWanted(segment, context)).map(({ path }) => path);
  const { contains } = order.request;
  const columns = `${selectNames(context)}, kind, file, line, epoch_ms(at_ms) AS time, text`;
  // A segment lacks the columns that no query has named.
  const table = paths.length === 0 ? noRows : `(${noRows} UNION ALL BY NAME FROM ${selectParquet(paths)})`;
  const from = `FROM ${table} WHERE ${selectWindow(context, 'at_ms')}
    AND ${selectUnrepeated?.(table) ?? 'true'} AND ${await selectUncopied(inputs, context)}
    ${contains === undefined ? '' : `AND contains(text, ${quoteText(contains)})`}`;

  if (names.tables.has('lines')) await db.run(`CREATE VIEW lines AS SELECT ${columns} ${from}`);
  if (names.tables.has('requests')) {
    await db.run(`CREATE VIEW requests AS SELECT ${columns}, client, username, method, path, query, status, bytes,
      referer, agent ${(await wantsDuration(context)) ? ', duration' : ''} ${from} AND status IS NOT NULL`);
  }

  context.files.push(...paths);
  reportCoverage(segments, context);
  await reportDroppedUnits(from, context);
  return true;
}

/** The column exists only on demand, so that `SELECT *` and a query's own `duration` keep their meaning. */
async function wantsDuration({ db, names }: QueryContext): Promise<boolean> {
  if (!names.asksFor('duration')) return false;
  const namesakes = await db.runAndReadAll(
    "FROM duckdb_columns() WHERE NOT internal AND lower(column_name) = 'duration'",
  );
  return namesakes.currentRowCount === 0;
}

async function chooseInputs({ order, names, gaps }: QueryContext): Promise<Input[]> {
  const wantsLines = names.tables.has('lines');
  const hasRequests = (input: Input) =>
    withLines(input, order, async ({ text }) => sampleLines(text.head).some(createRequestReader(input).read));
  const chosen: Input[] = [];

  for (const input of order.inputs) {
    const kind = kindOf(input).lines?.kind;
    const isUnwantedText = kind === 'text' && (!wantsLines || hasBound(order.request));
    if (kind === undefined || isUnwantedText) continue;
    if (!lacksConsent(input, order)) chosen.push(input);
    else if (wantsLines || (await hasRequests(input))) gaps.push(noConsent(input));
  }
  gaps.push(...(order.gaps ?? []));
  return chosen;
}

function reportCoverage(segments: readonly Segment[], context: QueryContext): void {
  const { order, names, read, gaps } = context;
  const { since = -Infinity, until = Infinity } = order.request;
  const allLineFacts = segments
    .flatMap(({ facts }) => facts)
    .filter((lineFacts) => names.tables.has('lines') || lineFacts.requestCount > 0);
  const used = allLineFacts.filter((lineFacts) => isWanted({ facts: [lineFacts] }, context));
  const nameFiles = (facts: readonly LineFacts[]) =>
    listNames(
      facts.map(({ file }) => file),
      filesNamedMax,
    );

  for (const [name, own] of Map.groupBy(used, ({ file }) => file)) {
    const { since: first, until: last = Infinity } = joinWindows(own);
    read.push({
      name,
      ...(first !== undefined && { since: Math.max(since, first), until: Math.min(until, last) }),
    });
  }

  function report(
    severity: 'masked' | 'assumed',
    among: typeof allLineFacts,
    count: (lineFacts: LineFacts) => number,
    what: string,
  ) {
    const own = among.filter((lineFacts) => count(lineFacts) > 0);
    const total = own.reduce((sum, lineFacts) => sum + count(lineFacts), 0);
    if (total > 0) gaps.push({ severity, text: `${nameFiles(own)}: ${countOf(total, 'line')} ${what}.` });
  }

  if (order.request.contains !== undefined || maskableColumns.some(names.usesColumn)) {
    report('masked', used, (lineFacts) => lineFacts.maskedCount, 'with masked credentials');
  }
  if (hasBound(order.request)) {
    report(
      'assumed',
      allLineFacts,
      (lineFacts) => lineFacts.untimedCount,
      'without a time, left out of the window',
    );
  }

  if (!hasBound(order.request) && !names.usesColumn('time')) return;
  for (const [assumption, own] of Map.groupBy(allLineFacts, (lineFacts) => lineFacts.assumption)) {
    if (assumption !== undefined) {
      gaps.push({ severity: 'assumed', text: `${nameFiles(own)}: ${assumption}.` });
    }
  }
}
