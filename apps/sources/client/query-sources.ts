/** One whole statement over all sources, or one query at every source that has its tables, with an optional merge. */
import type { Agent } from '../../../client/connection/index.ts';
import { postToSources } from '../../../client/internal.ts';
import type { PrivateOwner } from '../../../protocol/privacy/index.ts';
import {
  type Gap,
  type QueryResult,
  type Rows,
  readWindow,
  type SourceQuery,
  toIsoWindow,
} from '../../../protocol/sources/index.ts';
import { type AskAccess, failed, sumCoverage } from './ask-sources.ts';
import {
  checkSql,
  checkTables,
  collectParts,
  describeLimit,
  hasResult,
  invalid,
  isCut,
  type Part,
  type QueryRun,
  rejectPart,
} from './collect-parts.ts';
import { describeCopies, noteCommonAncestors } from './find-copies.ts';
import { type Computed, nameRows, stackRows } from './query-rows.ts';
import { type SelectedSource, selectSources } from './select-sources.ts';
import { checkServerPart, leaveOutFailing } from './server-parts.ts';
import { queryWhole } from './whole/query-whole.ts';

const sizeAdvice =
  'Group at the sources, or if the query does, make fewer groups: give a shorter time window, a filter or a coarser key.';
/** `AT TIME ZONE`, unless it converts to UTC or follows `TIMESTAMPTZ` or `'UTC'`. */
const zonelessConversion = /(?<!TIMESTAMPTZ\)? |'UTC'\)? )\bAT TIME ZONE(?! 'UTC')/i;
const zoneAdvice =
  'Times are in UTC and have no zone, so AT TIME ZONE takes them for local times. To convert one, write time::TIMESTAMPTZ AT TIME ZONE.';
const tablesProblem =
  'A table of this query does not exist, or its tables are in different sources. The option "whole" joins across sources.';

/** @throws AmpError AMP-1502 if the SQL is wrong at every source, or no source has its tables */
export async function querySources(
  agent: Agent,
  request: SourceQuery,
  given: AskAccess = {},
): Promise<QueryResult> {
  const { sql, merge, whole, explain = false } = request;
  if (explain && !whole) {
    throw invalid('"explain" needs "whole".', 'Any other query goes to the sources as it is.');
  }
  if (whole && (typeof sql !== 'string' || merge !== undefined)) {
    throw invalid(
      'A whole statement has neither a merge nor named queries.',
      'Write one SELECT over all tables.',
    );
  }
  if (typeof sql !== 'string' && Object.keys(sql).length > 1 && merge === undefined) {
    throw invalid('Several queries need a merge.', 'Join their names in it.');
  }

  // No round sends a source's values to another, so all rounds have the label that the request began with.
  const read: PrivateOwner[] = [];
  const access = { ...given, onPrivate: (owner: PrivateOwner) => void read.push(owner) };
  const window = readWindow(request, Date.now());
  const selection = await selectSources(agent, request, access);
  const run = { agent, access, selection, request, window };

  try {
    const { results, parts, gaps } = await (whole
      ? queryWhole(run, String(sql), explain)
      : queryEach(run, request));
    if (results.length === 0 && gaps.length === 0) {
      gaps.push(failed('Nothing was computed, because no source sent a usable result'));
    }
    if (zonelessConversion.test(JSON.stringify([sql, merge]))) {
      gaps.push({ severity: 'assumed', text: zoneAdvice });
    }
    return {
      ...stackRows(results),
      query: { ...request, ...toIsoWindow(window) },
      coverage: sumCoverage(selection, parts, gaps),
    };
  } finally {
    for (const owner of read) given.onPrivate?.(owner);
  }
}

async function queryEach(run: QueryRun, { sql, merge }: SourceQuery): Promise<Computed> {
  const queries = Object.entries(typeof sql === 'string' ? { parts: sql } : sql);
  const { sources } = run.selection;
  const received = await collectParts(
    run,
    queries.map(([, text]) => ({ sources, sqlFor: () => text })),
  );
  const collected = received.map((own) => own.map((part) => checkServerPart(part)));
  for (const own of collected) {
    checkSql(own);
    checkTables(run.selection, own, tablesProblem);
  }

  const isMerged = merge !== undefined;
  const parts = collected.flat().map((part) => noteCut(part, isMerged));
  const usable = collected.map((own) => listUsable(own, isMerged));
  if (usable.some(({ length }) => length === 0)) return { results: [], parts, gaps: [] };
  if (!isMerged) return { results: usable[0]!, parts, gaps: [] };

  /** A table that none of these sources has keeps its columns. */
  function mergeSome(chosen: ReadonlySet<SelectedSource>) {
    const tables = queries.map(([name], at) => {
      const own = listUsable(
        collected[at]!.filter(({ from }) => chosen.has(from)),
        true,
      );
      return [name, own.length > 0 ? own : [{ ...usable[at]![0], rows: [] }]];
    });
    const body = { sql: merge, tables: Object.fromEntries(tables) };
    return postToSources<Rows & { gaps?: Gap[] }>(run.agent, 'merge', body, run.access.signal);
  }

  const sent = parts.filter((part) => hasResult(part) && !isCut(part));
  const layouts = new Map(sent.map(({ from, reply }) => [from, JSON.stringify(reply!.result!.columns)]));
  const { value, reasons } = await leaveOutFailing(layouts, mergeSome);
  const { gaps = [], ...merged } = value;
  if (merged.isCut) {
    gaps.push({ severity: 'cut', text: `The merge has more than ${merged.rows.length} rows.` });
  }
  for (const text of collected.flatMap(describeCopies)) gaps.push({ severity: 'assumed', text });
  gaps.push(...noteCommonAncestors(collected));
  const checked = parts.map((part) =>
    reasons.has(part.from) ? rejectPart(part, reasons.get(part.from)) : part,
  );
  return { results: [merged], parts: checked, gaps };
}

function noteCut(part: Part, isMerged: boolean): Part {
  if (!isCut(part)) return part;
  const effect = isMerged ? 'is not in the merge' : 'is cut';
  const text = `its result exceeds ${describeLimit(part)}, and ${effect}. ${sizeAdvice}`;
  return { ...part, gap: { severity: 'cut', text } };
}

/** A cut part never enters a total. */
function listUsable(parts: readonly Part[], isMerged: boolean): Rows[] {
  return parts.flatMap(({ from, reply }) =>
    reply?.result === undefined || (isMerged && reply.result.isCut) ? [] : nameRows(from, reply.result),
  );
}
