/** The SQL behind the Logs tab. The machines count and choose, so little travels however many lines match. */
import {
  errorPattern,
  failedRequestPattern,
  healthyLevelPattern,
} from '../../../protocol/sources/failures.ts';
import {
  type FileScope,
  type FoundRecord,
  type QueryValue,
  quoteText,
  type SourceQuery,
} from '../../../protocol/sources/index.ts';
import type { View } from './view.ts';

const matches = (pattern: string) => `regexp_matches(text, ${quoteText(pattern)}, 'i')`;
/** `isErrorLine` in SQL. */
const isFailure = `(${matches(errorPattern)} AND (NOT ${matches(healthyLevelPattern)} OR ${matches(failedRequestPattern)}))`;
const shownChars = 500;
const shownText = `if(length(text) > ${shownChars}, left(text, ${shownChars}) || ' …', text)`;
const template = 'left(pattern(text), 200)';
const barsMax = 120;
const stepsInSeconds = [1, 2, 5, 10, 30, 60, 120, 300, 600, 1_800, 3_600, 10_800, 21_600, 43_200];
const dayMs = 86_400_000;

function writeFrom({ q, regex, has = [], like, only, path }: View): string {
  const conditions = [
    // A file that is named may also be a text.
    path === undefined ? "kind <> 'text'" : 'true',
    q &&
      (regex
        ? `regexp_matches(text, ${quoteText(q)}, 'i')`
        : `contains(lower(text), lower(${quoteText(q)}))`),
    ...has.map((text) => `contains(text, ${quoteText(text)})`),
    like && `${template} = ${quoteText(like)}`,
    only && isFailure,
  ];
  return `FROM lines\nWHERE ${conditions.filter(Boolean).join('\n  AND ')}`;
}

export function countByMachine(view: View, scope: FileScope): SourceQuery {
  return {
    ...scope,
    sql: `SELECT count(*) AS lines, min(time) AS earliest, max(time) AS latest\n${writeFrom(view)}`,
    merge:
      'SELECT machine, sum(lines) AS lines, min(earliest) AS earliest, max(latest) AS latest\nFROM parts GROUP BY machine ORDER BY 2 DESC, 1',
  };
}

export function chooseStepMs(spanMs: number): number {
  const leastMs = spanMs / barsMax;
  return (
    stepsInSeconds.map((seconds) => 1_000 * seconds).find((ms) => ms >= leastMs) ??
    dayMs * Math.ceil(leastMs / dayMs)
  );
}

export function countByTime(view: View, scope: FileScope, stepMs: number): SourceQuery {
  return {
    ...scope,
    sql: `SELECT floor(epoch_ms(time) / ${stepMs}) AS step, count(*) AS n, count(*) FILTER (${isFailure}) AS failed ${writeFrom(view)} AND time IS NOT NULL GROUP BY 1`,
    merge: 'SELECT step, sum(n), sum(failed) FROM parts GROUP BY 1',
  };
}

export function listLines(view: View, scope: FileScope, limit: number): SourceQuery {
  const direction = view.order === 'oldest' ? 'ASC' : 'DESC';
  const first = `ORDER BY time ${direction} NULLS LAST, machine, file, line ${direction} LIMIT ${limit}`;
  return {
    ...scope,
    sql: `SELECT machine, source, file, line, time, ${shownText} AS shown ${writeFrom(view)} ${first}`,
    merge: `SELECT machine, source, file, line, epoch_ms(time), shown FROM parts ${first}`,
  };
}

export function readLine([machine, source, file, line, at, text]: readonly QueryValue[]): FoundRecord {
  const place = { machine: String(machine), source: String(source), file: String(file), line: Number(line) };
  return { ...place, at: at === null ? undefined : Number(at), text: String(text) };
}

export function foldLines(view: View, scope: FileScope, limit: number): SourceQuery {
  return {
    ...scope,
    sql: `SELECT ${template} AS template, count(*) AS n, bool_or(${isFailure}) AS failed, max(left(text, 200)) AS example ${writeFrom(view)} GROUP BY 1`,
    merge: `SELECT template, sum(n), string_agg(DISTINCT machine, ','), bool_or(failed), max(example) FROM parts GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT ${limit}`,
  };
}
