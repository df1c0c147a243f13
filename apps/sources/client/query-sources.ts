/** One SQL query at every source that has its tables, and then an optional merge. There is no planner. */
import type { Agent } from '../../../client/connection/index.ts';
import { postToSources } from '../../../client/internal.ts';
import { countOf } from '../../../protocol/count-of.ts';
import { AmpError } from '../../../protocol/errors.ts';
import {
  type Gap,
  lacksData,
  type OperationReply,
  type QueryResult,
  queryLimits,
  type Rows,
  readWindow,
  type SourceQuery,
  type TimeWindow,
} from '../../../protocol/sources/index.ts';
import { type AskAccess, askSources, failed, type Outcome, sumCoverage } from './ask-sources.ts';
import { describeSources, listNames } from './describe-coverage.ts';
import { nameRows, stackRows } from './query-rows.ts';
import { type Selection, selectSources } from './select-sources.ts';

export type Part = Outcome<OperationReply<'query'>>;

const groupingAdvice =
  'Group at the sources: send counts and sums with GROUP BY, or (value, count) for a percentile, and combine them in the merge.';
const tablesShownMax = 40;

const invalid = (what: string, todo = 'A query without SQL lists the tables.') =>
  new AmpError('AMP-1502', what, {}, undefined, todo);

/** @throws AmpError AMP-1502 if the SQL is wrong at every source, or no source has its tables */
export async function querySources(
  agent: Agent,
  request: SourceQuery,
  access: AskAccess = {},
): Promise<QueryResult> {
  const { merge } = request;
  const queries = Object.entries(typeof request.sql === 'string' ? { parts: request.sql } : request.sql);
  if (queries.length > 1 && merge === undefined)
    throw invalid('Several queries need a merge.', 'Join their names in it.');

  const window = readWindow(request, Date.now());
  const selection = await selectSources(agent, request, access);
  const tables = await Promise.all(
    queries.map(async ([name, sql]) => {
      const order = { ...request, sql, window, queryCount: queries.length };
      const parts = await collectParts(agent, selection, order, access);
      checkTables(selection, parts);
      return { name, parts, usable: listUsable(parts, merge !== undefined) };
    }),
  );

  const gaps: Gap[] = [];
  let results = tables[0]!.usable;
  if (tables.some(({ usable }) => usable.length === 0)) {
    results = [];
    gaps.push(failed('Nothing was computed, because no source sent a usable result'));
  } else if (merge !== undefined) {
    const body = { sql: merge, tables: Object.fromEntries(tables.map(({ name, usable }) => [name, usable])) };
    const merged = await postToSources<Rows>(agent, 'merge', body, access.signal);
    results = [merged];
    if (merged.isCut)
      gaps.push({ severity: 'cut', text: `The merge has more than ${merged.rows.length} rows.` });
  }

  const outcomes = tables.flatMap(({ parts }) => parts);
  return {
    ...stackRows(results),
    query: { ...request, ...toIsoWindow(window) },
    coverage: sumCoverage(selection, outcomes, gaps),
  };
}

interface PartsOrder extends Pick<SourceQuery, 'path' | 'contains' | 'merge' | 'timeoutMs'> {
  readonly sql: string;
  readonly window: TimeWindow;
  /** The queries of one request share its limit of bytes. */
  readonly queryCount: number;
}

/** Runs one query at the sources. @throws AmpError AMP-1502 if it is wrong at all of those that have its tables */
export async function collectParts(
  agent: Agent,
  selection: Selection,
  { sql, window, path, contains, merge, queryCount, timeoutMs = queryLimits.timeoutMs }: PartsOrder,
  access: AskAccess,
): Promise<Part[]> {
  const share = Math.floor(queryLimits.totalBytesMax / (queryCount * selection.sources.length));
  const bytesMax = Math.min(queryLimits.partBytesMax, share);
  const common = { kind: 'query', sql, ...window, path, contains, timeoutMs, bytesMax } as const;
  const parts = await askSources(
    agent,
    selection,
    ({ machine, source }) => ({ ...common, machine, source }),
    access,
  );

  const error = parts.find(({ reply }) => reply?.error !== undefined)?.reply?.error;
  if (error !== undefined && parts.every(({ reply }) => reply?.result === undefined))
    throw invalid(`${error}.`);

  return parts.map((part) => {
    const { result, error: own } = part.reply ?? {};
    if (own !== undefined) return { ...part, gap: failed(own) };
    if (result?.isCut !== true) return { ...part, rowCount: result?.rows.length };

    const limit = `${countOf(queryLimits.rowsMax, 'row')} or ${Math.floor(bytesMax / 1_024)} KiB`;
    const effect = merge === undefined ? 'is cut' : 'is not in the merge';
    const text = `its result exceeds ${limit}, and ${effect}. ${groupingAdvice}`;
    return { ...part, rowCount: result.rows.length, gap: { severity: 'cut', text } };
  });
}

/** A cut part never enters a total. */
function listUsable(parts: readonly Part[], isMerged: boolean): Rows[] {
  return parts.flatMap(({ from, reply }) =>
    reply?.result === undefined || (isMerged && reply.result.isCut) ? [] : nameRows(from, reply.result),
  );
}

/** Only if every source has answered is it certain that none has the tables. */
function checkTables(selection: Selection, parts: readonly Part[]): void {
  if (parts.some(({ reply }) => reply?.result !== undefined)) return;
  if (sumCoverage(selection, parts).gaps.some(lacksData)) return;

  const owners = parts.filter(({ reply }) => reply?.tables?.length);
  const lists = Map.groupBy(owners, ({ reply }) => listNames(reply!.tables!, tablesShownMax));
  if (lists.size === 0) throw invalid('No selected source has a table.', 'Share one with "ampmesh add".');

  const lines = [...lists].map(
    ([names, own]) => `${describeSources(own.map(({ from }) => from))} has ${names}`,
  );
  throw invalid(
    `A table of this query does not exist, or its tables are in different sources. ${lines.slice(0, 16).join('. ')}. To join the tables of different sources, give each a named query, and join those in the merge.`,
  );
}

function toIsoWindow(window: TimeWindow) {
  return Object.fromEntries(Object.entries(window).map(([bound, ms]) => [bound, new Date(ms).toISOString()]));
}
