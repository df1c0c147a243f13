/** What the view `requests` lacks of a share's logs. */
import { countOf } from '../../../protocol/formatting/count-of.ts';
import { type Gap, hasBound } from '../../../protocol/sources/index.ts';
import { listNames } from '../client/describe-coverage.ts';
import { bitOf, fields } from '../kinds/log/requests/fields.ts';
import type { LineFacts } from './line-segments.ts';
import type { QueryContext } from './query-context.ts';

/** With fewer lines that resemble requests, a log only mentions some. */
const similarShareMin = 0.2;
const statuslessLinesMin = 10;
const filesNamedMax = 6;

const sum = (facts: readonly LineFacts[], count: (lineFacts: LineFacts) => number) =>
  facts.reduce((total, fact) => total + count(fact), 0);
const countUnread = (lineFacts: LineFacts) => lineFacts.missedCount + lineFacts.similarCount;
const nameFiles = (facts: readonly LineFacts[]) =>
  listNames(
    facts.map(({ file }) => file),
    filesNamedMax,
  );

export function listRequestGaps(all: readonly LineFacts[], context: QueryContext): Gap[] {
  const { request, inputs } = context.order;
  const { since = -Infinity, until = Infinity } = request;
  const inWindow = all.filter(
    (lineFacts) => (lineFacts.since ?? since) <= until && (lineFacts.until ?? until) >= since,
  );
  const accepted = new Set(inputs.filter(({ isAccepted }) => isAccepted).map(({ file }) => file));
  const gaps: Gap[] = [];

  const { lacking, tolerated } = Object.groupBy(inWindow.filter(countUnread), (lineFacts) =>
    isAccessLog(lineFacts) && !accepted.has(lineFacts.file) ? 'lacking' : 'tolerated',
  );
  if (lacking !== undefined) {
    gaps.push({
      severity: 'unread',
      text: `${nameFiles(lacking)}: ${countOf(sum(lacking, countUnread), 'request')} in an unknown format, only in lines. Its owner can use --log-format, or --accept.`,
    });
  }

  const withRequests = inWindow.filter((lineFacts) => lineFacts.requestCount > 0);
  const countOthers = (lineFacts: LineFacts) =>
    lineFacts.requestCount > 0 ? lineFacts.lineCount - lineFacts.requestCount : countUnread(lineFacts);
  const named = new Set(lacking);
  const mixed = [...new Set([...withRequests, ...(tolerated ?? [])])].filter(
    (lineFacts) => countOthers(lineFacts) > 0 && !named.has(lineFacts),
  );
  if (mixed.length > 0) {
    gaps.push({
      severity: 'assumed',
      text: `${nameFiles(mixed)}: ${countOf(sum(mixed, countOthers), 'line')} in another format, only in lines.`,
    });
  }

  const untimed = withRequests.filter(
    (lineFacts) => lineFacts.since === undefined && !accepted.has(lineFacts.file),
  );
  if (hasBound(request) && untimed.length > 0) {
    gaps.push({
      severity: 'unread',
      text: `${nameFiles(untimed)}: its requests have no times, so no window has them. Its owner can use --time-format, or --accept.`,
    });
  }
  return [...gaps, ...describeUnknownFields(withRequests, context)];
}

function isAccessLog({
  lineCount,
  requestCount,
  missedCount,
  quotedCount = 0,
  similarCount,
}: LineFacts): boolean {
  if (similarCount >= similarShareMin * (lineCount - requestCount) || missedCount > quotedCount) return true;

  // An access log may have a format without a status.
  const hasOnlyRequests = quotedCount === lineCount && lineCount >= statuslessLinesMin;
  return quotedCount > 0 && (requestCount > 0 || hasOnlyRequests);
}

function describeUnknownFields(facts: readonly LineFacts[], { names }: QueryContext): Gap[] {
  const used = fields.filter((field) =>
    field === 'duration' ? names.asksFor(field) : names.usesColumn(field),
  );
  const listUnknown = (lineFacts: LineFacts) =>
    used.filter((field) => lineFacts.unknownFields & bitOf(field));
  const unsure = facts.filter((fact) => listUnknown(fact).length > 0);
  if (unsure.length === 0) return [];

  const text = `${nameFiles(unsure)}: the format does not establish ${listNames(unsure.flatMap(listUnknown), fields.length)}, so some values are null or assumed. Its owner can use --log-format.`;
  return [{ severity: 'assumed', text }];
}
