/** Reduces a log record to the statement that wrote it, so that records of one kind can be counted. */

const wordsMax = 10;
const prefixCharsMax = 64;
const charsMax = 600;
/** The fields in which common logging libraries put the level, the message and the error. */
const jsonFields = ['level', 'severity', 'log', 'msg', 'message', 'MESSAGE', 'event', 'error', 'err'];
/** The numeric levels of pino and Bunyan that mark a failure. */
const levelNames = new Map<unknown, string>([
  [40, 'warn'],
  [50, 'error'],
  [60, 'fatal'],
]);
/** A date with the month's name: `Mon Jan 15 ` before a time, or `15/Jan/2024`. */
const calendarDate = /\b(?:[A-Z][a-z]{2} )?[A-Z][a-z]{2} +\d\d? (?=\d\d:)|\b\d\d[/ ][A-Z][a-z]{2}[/ ]\d{4}/g;
/** Captures the status in `HTTP/1.1" 404`, `status=404` or `"statusCode": 404`. */
const httpStatus = /(?:HTTP\/[\d.]+"? |status(?:_?code)?"?[=:] ?"?)([1-5]\d\d)\b/i;
/** A container's line prefix, which would use up two of a template's words. */
const containerPrefix = /^\S+ std(?:out|err) F /;
const sourceLocation = /^\D+#\d+$/;

/** The first ten words without digits. A source location such as `Cart#53` and an HTTP status stay. */
export function toTemplate(text: string): string {
  const [first = ''] = unwrapJson(text.replace(containerPrefix, '')).slice(0, charsMax).split('\n', 1);
  const tokens = first.replaceAll(calendarDate, ' ').match(/[\p{L}\d][\p{L}\d_.#-]*/gu) ?? [];
  const words = tokens.filter((word) => !/\d/.test(word) || sourceLocation.test(word)).slice(0, wordsMax);
  const status = httpStatus.exec(text.slice(0, charsMax))?.[1];
  return status === undefined ? words.join(' ') : `${words.join(' ')} ${status}`;
}

function unwrapJson(text: string): string {
  // A container runtime or syslog may put a time and a name before it.
  const start = text.slice(0, prefixCharsMax).indexOf('{"');
  if (start < 0) return text;
  try {
    const fields: Record<string, unknown> = JSON.parse(text.slice(start).split('\n', 1)[0]!);
    const known = jsonFields.map((name) => fields[name]).filter((value) => typeof value === 'string');
    const isOnlyLevel = known.length === Number(typeof (fields.level ?? fields.severity) === 'string');
    if (isOnlyLevel) return text;

    const level = levelNames.get(fields.level) ?? '';
    return [text.slice(0, start), level, ...known.map(unwrapJson)].join(' ');
  } catch {
    return text;
  }
}
