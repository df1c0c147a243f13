/** Runs queries at the sources, within the bytes that one request may receive. */
import type { Agent } from '../../../client/connection/index.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { countOf } from '../../../protocol/formatting/count-of.ts';
import {
  lacksData,
  type OperationReply,
  queryLimits,
  type SourceQuery,
  type TimeWindow,
} from '../../../protocol/sources/index.ts';
import { type AskAccess, askSources, failed, type Outcome, sumCoverage } from './ask-sources.ts';
import { describeSources, listNames } from './describe-coverage.ts';
import type { SelectedSource, Selection } from './select-sources.ts';

export interface Part extends Outcome<OperationReply<'query'>> {
  readonly from: SelectedSource;
  readonly bytesMax: number;
}

/** The context that all rounds of one request share. */
export interface QueryRun {
  readonly agent: Agent;
  readonly access: AskAccess;
  readonly selection: Selection;
  readonly request: Pick<SourceQuery, 'owner' | 'path' | 'contains' | 'timeoutMs'>;
  readonly window: TimeWindow;
}

export interface PartQuery {
  readonly sources: readonly SelectedSource[];
  readonly compared?: readonly string[];
  readonly ordered?: readonly string[];
  sqlFor(source: SelectedSource): string;
}

const tablesShownMax = 40;

export const invalid = (what: string, todo = 'A query without SQL lists the tables.') =>
  new AmpError('AMP-1502', what, {}, undefined, todo);

export const isCut = ({ reply }: Part) => reply?.result?.isCut === true;
export const hasResult = ({ reply }: Part) => reply?.result !== undefined;
export const findError = (parts: readonly Part[]) => parts.find(({ reply }) => reply?.error)?.reply?.error;

export const rejectPart = (part: Part, reason = 'its reply is invalid'): Part => ({
  ...part,
  reply: undefined,
  rowCount: undefined,
  gap: failed(reason),
});

export const describeLimit = ({ bytesMax }: Part) =>
  `${countOf(queryLimits.rowsMax, 'row')} or ${Math.floor(bytesMax / 1_024)} KiB`;

/**
 * Returns the parts of each query. All sources first get an equal share of the bytes. Sources whose part was cut
 * are asked again, and share the bytes that the other sources have left.
 */
export async function collectParts(run: QueryRun, queries: readonly PartQuery[]): Promise<Part[][]> {
  const shareOf = (bytes: number, count: number) =>
    Math.min(queryLimits.partBytesMax, Math.floor(bytes / count));
  const needsBytes = (part: Part) => isCut(part) && part.rowCount! < queryLimits.rowsMax;
  let share = shareOf(queryLimits.totalBytesMax, queries.flatMap(({ sources }) => sources).length);
  let parts = await Promise.all(queries.map((query) => askOnce(run, query, share)));

  while (share < queryLimits.partBytesMax && parts.flat().some(needsBytes)) {
    const { true: short = [], false: done = [] } = Object.groupBy(
      parts.flat(),
      (part) => `${needsBytes(part)}`,
    );
    const usedBytes = done.reduce((sum, part) => sum + countBytes(part), 0);
    const larger = shareOf(queryLimits.totalBytesMax - usedBytes, short.length);
    // Each round makes the sources work again, so it must promise a clear gain.
    if (larger < Math.min(1.5 * share, queryLimits.partBytesMax)) break;

    share = larger;
    parts = await Promise.all(
      parts.map(async (own, at) => {
        const sources = own.filter(needsBytes).map(({ from }) => from);
        const again = await askOnce(run, { ...queries[at]!, sources }, larger);
        const bySource = new Map(again.filter(hasResult).map((part) => [part.from, part]));
        return own.map((part) => bySource.get(part.from) ?? part);
      }),
    );
  }
  return parts;
}

const countBytes = ({ reply }: Part) => new TextEncoder().encode(JSON.stringify(reply?.result?.rows)).length;

async function askOnce(
  run: QueryRun,
  { sources, sqlFor, compared, ordered }: PartQuery,
  bytesMax: number,
): Promise<Part[]> {
  const { path, contains, timeoutMs = queryLimits.timeoutMs } = run.request;
  const asksAll = (run.request.owner ?? path ?? run.access.owners ?? run.access.among) === undefined;
  const common = {
    kind: 'query',
    asksAll,
    ...run.window,
    path,
    contains,
    compared,
    ordered,
    timeoutMs,
    bytesMax,
  } as const;
  const outcomes = await askSources(
    run.agent,
    { ...run.selection, sources },
    (from) => ({ ...common, sql: sqlFor(from), machine: from.machine, source: from.source }),
    run.access,
  );

  return outcomes.map((outcome) => {
    const { result, error } = outcome.reply ?? {};
    const gap = error === undefined ? outcome.gap : failed(error);
    return { ...outcome, from: outcome.from as SelectedSource, bytesMax, gap, rowCount: result?.rows.length };
  });
}

/** @throws AmpError AMP-1502 if the query is wrong at all sources that have its tables */
export function checkSql(parts: readonly Part[]): void {
  const error = findError(parts);
  if (error !== undefined && !parts.some(hasResult)) throw invalid(`${error}.`);
}

/** Only if every source has answered is it certain that none has the tables. @throws AmpError AMP-1502 */
export function checkTables(selection: Selection, parts: readonly Part[], problem: string): void {
  if (parts.some(hasResult) || sumCoverage(selection, parts).gaps.some(lacksData)) return;

  const owners = parts.filter(({ reply }) => reply?.tables?.length);
  const lists = Map.groupBy(owners, ({ reply }) => listNames(reply!.tables!, tablesShownMax));
  if (lists.size === 0) {
    throw invalid(
      'No selected source has a table.',
      'Check the patterns of machines, sources and files, or share one with "ampmesh add".',
    );
  }

  const lines = [...lists].map(
    ([names, own]) => `${describeSources(own.map(({ from }) => from))} has ${names}`,
  );
  throw invalid(`${problem} ${lines.slice(0, 16).join('. ')}.`);
}
