/** Finds lines on all machines. It is a query over `lines`, so it sees only masked text, and RE2 matches in linear time. */
import type { Agent } from '../../../client/connection/index.ts';
import {
  type FoundRecord,
  type GrepRequest,
  type GrepResult,
  joinWindows,
  type LineFilter,
  quoteText,
  readWindow,
  recordCharsMax,
} from '../../../protocol/sources/index.ts';
import { type AskAccess, sumCoverage } from './ask-sources.ts';
import { checkSql, collectParts, isCut, type Part } from './collect-parts.ts';
import { selectSources } from './select-sources.ts';

const usualLimit = 100;
/** Of a long line, this much before the match is shown. */
const leadChars = 400;

/** Returns the newest matches, the oldest of them first. @throws AmpError AMP-1502 for an invalid pattern */
export async function grepSources(
  agent: Agent,
  request: GrepRequest,
  access: AskAccess = {},
): Promise<GrepResult> {
  const { context = 0, limit = usualLimit } = request;
  const window = readWindow(request, Date.now());
  const selection = await selectSources(agent, request, access);
  const query = { sources: selection.sources, sqlFor: () => writeSql(request, limit, context) };
  const parts = (await collectParts({ agent, access, selection, request, window }, [query])).flat();
  checkSql(parts);

  const found = parts.map(readPart);
  const lines = found.flatMap(({ records }) => records);
  const matches = lines.filter(({ isContext }) => !isContext).sort(byTime);
  const { since: firstAt, until: lastAt } = joinWindows(found);
  const text = 'it has more lines than fit into a reply. Ask for fewer matches or less context.';
  const outcomes = parts.map(
    (part): Part => (isCut(part) ? { ...part, gap: { severity: 'cut', text } } : part),
  );
  return {
    records: addContext(matches.slice(-limit), lines, context),
    total: found.reduce((sum, { total }) => sum + total, 0),
    firstAt,
    lastAt,
    coverage: sumCoverage(selection, outcomes),
  };
}

/** The filter as patterns of RE2 in SQL, all of which must match. */
function listPatterns({ text, pattern, ignoreCase }: LineFilter): string[] {
  const exact = text?.replaceAll(/[\\^$.*+?()[\]{}|]/g, '\\$&');
  return [exact, pattern].flatMap((term) =>
    term === undefined ? [] : quoteText(ignoreCase ? `(?i)${term}` : term),
  );
}

function writeSql(filter: LineFilter, limit: number, context: number): string {
  const patterns = listPatterns(filter);
  const matches = patterns.map((pattern) => `regexp_matches(text, ${pattern})`).join(' AND ') || 'true';
  const start = `instr(text, regexp_extract(text, ${patterns[0] ?? "''"})) - ${leadChars}`;
  return `
    WITH hits AS NOT MATERIALIZED (SELECT file, line, time FROM lines WHERE ${matches}),
      newest AS (FROM hits ORDER BY time DESC NULLS LAST, file DESC, line DESC LIMIT ${limit}),
      wanted AS (SELECT file, unnest(generate_series(line - ${context}, line + ${context})) AS line FROM newest),
      totals AS (SELECT count(*), epoch_ms(min(time)), epoch_ms(max(time)) FROM hits)
    SELECT totals.*, file, line, epoch_ms(time), ${matches}, CASE
      WHEN length(text) <= ${recordCharsMax} THEN text
      WHEN ${start} > 1 THEN '… ' || substr(text, ${start}, ${recordCharsMax}) || ' …'
      ELSE left(text, ${recordCharsMax}) || ' …' END
    FROM totals, (FROM lines SEMI JOIN wanted USING (file, line))
    ORDER BY time DESC NULLS LAST, file DESC, line DESC`;
}

function readPart({ from: { machine, source }, reply }: Part) {
  const toNumber = (text: string | null | undefined) => (text ? Number(text) : undefined);
  const rows = reply?.result?.rows ?? [];
  const [total = 0, since, until] = rows[0]?.slice(0, 3).map(toNumber) ?? [];

  const records = rows.toReversed().map((row): FoundRecord => {
    const [file, line, at, isMatch, text] = row.slice(3);
    const place = { machine, source, file: file ?? '', line: toNumber(line), at: toNumber(at) };
    return { ...place, text: text ?? '', ...(isMatch !== 'true' && { isContext: true }) };
  });
  return { total, since, until, records };
}

function addContext(matches: readonly FoundRecord[], lines: readonly FoundRecord[], context: number) {
  const keyOf = ({ machine, source, file, line = 0 }: FoundRecord, offset: number) =>
    JSON.stringify([machine, source, file, line + offset]);
  const byPlace = new Map(lines.map((line) => [keyOf(line, 0), line]));
  const offsets = Array.from({ length: 2 * context + 1 }, (_, at) => at - context);
  const blocks = matches.flatMap((match) =>
    offsets.flatMap((offset) => (offset === 0 ? match : (byPlace.get(keyOf(match, offset)) ?? []))),
  );
  return [...new Set(blocks)];
}

const byTime = (a: FoundRecord, b: FoundRecord) => (a.at ?? 0) - (b.at ?? 0);
