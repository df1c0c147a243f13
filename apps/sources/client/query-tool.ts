/** The tool `query`, for a lead or an assistant. */

import * as z from 'zod';
import { countOf } from '../../../protocol/formatting/count-of.ts';
import type { Evidence } from '../../../protocol/job/messages.ts';
import { lostAfterMs } from '../../../protocol/machines/liveness.ts';
import { oneLine } from '../../../protocol/models/fence.ts';
import {
  lacksData,
  type MeshCoverage,
  type QueryResult,
  type QueryValue,
  type SourceQuery,
} from '../../../protocol/sources/index.ts';
import { type DocumentToolContext, optional, tool } from '../../documents/client/index.ts';
import { describeCatalogue } from './catalogue.ts';
import { describeGapLines, describeLack, describeMachines, describeSources } from './describe-coverage.ts';
import { connectSources } from './operations.ts';

/** Records need more tokens for each character than passages do. */
const charsPerPassage = 700;
const resultCharsMax = 16_000;
const commandCharsMax = 760;
const text = optional(z.string());

export const readCharsMax = ({ passagesMax }: Pick<DocumentToolContext, 'passagesMax'>) =>
  Math.min(resultCharsMax, passagesMax * charsPerPassage);

const purpose =
  'Count, group, grep or join logs, databases, CSV files, code and git history on all machines, exactly. Without sql: list the tables.';
const macros =
  "Macros: field(text,'key') and num(text,'key') read JSON and key=value; num drops units, seconds(text,'key') and bytes(text,'key') convert them; pattern(text) blanks numbers and ids.";

function defineQueryTool(isWholeByDefault: boolean) {
  return tool({
    description: [
      purpose,
      `${isWholeByDefault ? 'sql' : 'Set whole: true. sql then'} is one ordinary DuckDB SELECT over the rows of all machines together. Every table has machine and source.`,
      macros,
    ].join(' '),
    shape: {
      sql: optional(z.union([z.string(), z.looseObject({})])),
      whole: optional(z.boolean()).describe('false: sql runs separately at each source'),
      merge: text.describe('Instead of whole: SQL over those separate results, the table parts'),
      on: text.describe('machines, as in web*'),
      owner: text.describe('sources'),
      path: text,
      contains: text,
      since: text.describe('ISO time, or 30m'),
      until: text,
    },
    async run({ sql: given, whole, merge, contains, ...scope }, context) {
      const sources = connectSources(context.agent, { silenceMs: lostAfterMs, ...context });
      if (given === undefined) {
        const catalogue = await sources.catalogue(scope);
        const listing = describeCatalogue(catalogue, readCharsMax(context));
        return {
          sources: [{ by: 'the sources', place: 'catalogue', text: listing }],
          ...noteCoverage(catalogue.coverage),
        };
      }

      const sql = readQueries(given);
      const isWhole = whole ?? (isWholeByDefault && merge === undefined && typeof sql === 'string');
      const result = await sources.query({ ...scope, sql, ...(isWhole && { whole: true }), merge, contains });
      return { sources: [citeResult(result, readCharsMax(context))], ...noteCoverage(result.coverage) };
    },
  });
}

/** For MCP, where a released call without `whole` runs at each source. */
export const queryTool = defineQueryTool(false);
export const leadQueryTool = defineQueryTool(true);

/** Some clients send an object as its JSON text. No SQL begins with a brace. */
function readQueries(sql: string | object): SourceQuery['sql'] {
  return typeof sql === 'string' && sql.trimStart().startsWith('{') ? JSON.parse(sql) : (sql as never);
}

export function noteCoverage(coverage: MeshCoverage) {
  return {
    notes: [[describeMachines(coverage), ...describeGapLines(coverage.gaps)].join('\n')],
    limits: describeGapLines(coverage.gaps.filter(lacksData)).map((line) => oneLine(line, 400)),
  };
}

export function citeResult({ columns, rows, query, coverage }: QueryResult, charsMax: number): Evidence {
  const senders = coverage.sources.filter(({ rowCount }) => rowCount);
  // The label names a single source, so its rows need not.
  const isOneSourceUnmerged = !query.whole && query.merge === undefined && senders.length === 1;
  const repeatsLabel = (name: string, at: number) =>
    isOneSourceUnmerged &&
    columns.length > 2 &&
    (name === 'machine' || name === 'source') &&
    rows.every((row) => row[at] === senders[0]![name]);
  const shown = columns.flatMap(({ name }, at) => (repeatsLabel(name, at) ? [] : at));
  const toLine = (row: readonly QueryValue[]) => shown.map((at) => showValue(row[at]!)).join('\t');

  const lines: string[] = [];
  let chars = 0;
  for (const line of rows.values().map(toLine)) {
    chars += line.length + 1;
    if (chars > charsMax) break;
    lines.push(line);
  }

  const cut = `Only ${lines.length} of ${countOf(rows.length, 'row')} fit here. Group, filter or shorten them.`;
  const isCut = lines.length < rows.length;
  let end: string[] = [];
  if (isCut) end = [cut];
  else if (rows.length === 0 && coverage.isComplete) end = ['(no rows)'];

  return {
    by: oneLine(describeSources(senders), 200) || 'the sources',
    place: `${countOf(rows.length, 'row')}, query: ${describeQuery(query)}`,
    text: [toLine(columns.map(({ name }) => name)), ...lines, ...end, ...describeLack(coverage)].join('\n'),
    isRecord: true,
    sourceQuery: JSON.stringify(query),
    ...(isCut && { notices: ['A query had more rows than were read.'] }),
  };
}

function showValue(value: QueryValue): string {
  return typeof value === 'string' && /[\t\n]|^NULL$/.test(value)
    ? JSON.stringify(value)
    : String(value ?? 'NULL');
}

/** A citation is one line, and a shortened or rewrapped command could compute something else. */
function describeQuery(query: SourceQuery): string {
  const command = toCommand(query);
  const line = command.replaceAll(/\n\s*/g, ' ');
  const isIntact = oneLine(line, commandCharsMax) === line && !/-- .*\n/.test(command);
  return isIntact ? line : 'see sourceQuery in the output of --json';
}

/** The command that runs the query again, quoted for a POSIX shell. */
function toCommand({ sql, whole, timeoutMs: _, ...flags }: SourceQuery): string {
  const quote = (word: string) =>
    /["$`\\!]/.test(word) ? `'${word.replaceAll("'", "'\\''")}'` : `"${word}"`;
  const queries = typeof sql === 'string' ? [sql] : Object.entries(sql).map((pair) => pair.join('='));
  const options = Object.entries(flags).flatMap(([name, value]) =>
    value ? `--${name} ${quote(String(value))}` : [],
  );
  return [whole ? 'ampmesh query --whole' : 'ampmesh query', ...queries.map(quote), ...options].join(' ');
}
