/** Compiles a format in the notation of nginx's `log_format` or Apache's `LogFormat` into a reader of lines. */
import { createRequest, type Request, type Setter, setters } from './fields.ts';

/** `wanted` has the bits of the fields that the caller needs. A reader may leave out the others. */
export type LineReader = (line: string, wanted?: number) => Request | undefined;

export interface Variable {
  /** A pattern without groups. Without it, the value ends where the format's next text begins. */
  readonly form?: string;
  readonly set?: Setter;
  /** Any other variable for its field wins. */
  readonly isSubstitute?: boolean;
  /** The variable may make other fields unknown, so it is always read, and last. */
  readonly isCheck?: boolean;
}

const formatCharsMax = 4_000;
const variableName = /\$(?:\{(\w+)\}|(\w+))/;
/** nginx joins the values of several proxies or upstream servers. */
const wordList = String.raw`\S*(?:(?:(?<=,)| :) \S+){0,16}`;
/** What syslog, a container runtime or Docker Compose puts before a line. */
const wrapper = String.raw`(?:.{1,200}?(?:: | std(?:out|err) F | \| ))??`;

/** nginx's variables, and some for what only other servers write. All others are skipped. */
const variables: Readonly<Record<string, Variable>> = {
  remote_addr: { form: String.raw`[\w.:%-]{1,255}`, set: setters.client },
  http_x_forwarded_for: { set: setters.client, isSubstitute: true },
  remote_user: { set: setters.username },
  time_local: { form: String.raw`\d\d/\w{3}/[\d:]{13} [+-]\d{4}` },
  time_iso8601: { form: String.raw`[\d-]{10}T[\d:]{8}[+-]\d\d:\d\d` },
  request: { set: setters.requestLine },
  request_method: { form: '[A-Z_-]{0,32}', set: setters.method },
  request_uri: { set: setters.target },
  uri: { set: setters.path, isSubstitute: true },
  args: { set: setters.query, isSubstitute: true },
  query_string: { set: setters.query, isSubstitute: true },
  host: { form: String.raw`[\w.:\[\]-]{0,255}` },
  http_host: { form: String.raw`[\w.:\[\]-]{0,255}` },
  status: { form: String.raw`\d{3}`, set: setters.status },
  body_bytes_sent: { form: String.raw`\d{1,18}|-`, set: setters.bytes },
  bytes_sent: { form: String.raw`\d{1,18}|-`, set: setters.bytes, isSubstitute: true },
  http_referer: { set: setters.referer },
  http_user_agent: { set: setters.agent },
  request_time: { form: String.raw`\d{1,12}(?:\.\d{1,9})?`, set: setters.seconds },
  request_time_ms: { form: String.raw`[+-]?\d{1,15}(?:\.\d{1,9})?`, set: setters.milliseconds },
  request_time_us: { form: String.raw`\d{1,18}`, set: setters.microseconds },
  whole_seconds: { form: String.raw`\d{1,12}`, set: setters.seconds, isSubstitute: true },
  first_status: { form: String.raw`\d{3}`, set: setters.status, isSubstitute: true },
};

const apacheDirectives: Readonly<Record<string, string>> = {
  a: 'remote_addr',
  h: 'remote_addr',
  u: 'remote_user',
  r: 'request',
  m: 'request_method',
  U: 'uri',
  q: 'args',
  v: 'host',
  V: 'host',
  s: 'first_status',
  b: 'body_bytes_sent',
  B: 'body_bytes_sent',
  O: 'bytes_sent',
  D: 'request_time_us',
  T: 'whole_seconds',
  '{s}T': 'whole_seconds',
  '{ms}T': 'request_time_ms',
  '{us}T': 'request_time_us',
  '{referer}i': 'http_referer',
  '{user-agent}i': 'http_user_agent',
  '{x-forwarded-for}i': 'http_x_forwarded_for',
};

export const logFormatAdvice =
  "A log format is the string of nginx's log_format or Apache's LogFormat, without its name and outer quotes. It needs $status or %>s, and text between its variables";

/** Returns `undefined` for an invalid format. */
export function compileLogFormat(given: string): LineReader | undefined {
  if (given.length > formatCharsMax || /^\s*(?:log_format|LogFormat)\b|\n/.test(given)) return undefined;
  const plain = given.replaceAll('\\"', '"').replaceAll('\\t', '\t');
  const format = variableName.test(plain)
    ? plain.replace('$uri$is_args$args', '$request_uri')
    : fromApache(plain);

  const { source, groups, isAmbiguous } = toPattern(format);
  if (isAmbiguous || !groups.some(({ set }) => set === setters.status)) return undefined;
  return toReader(`^${wrapper}${source}$`, groups);
}

function fromApache(format: string): string {
  const refer = (name: string) => `\${${name}}`;
  return format
    .replace('%U%q', refer('request_uri'))
    .replaceAll(/%[<>!\d,]*(\{[^}]*\})?([a-zA-Z%])/g, (whole, argument = '', letter) => {
      if (whole === '%%') return '%';
      if (whole === '%>s') return refer('status');
      if (whole === '%t') return '[$time_local]';
      // A time has as many words as its format.
      if (letter === 't') return argument.replaceAll(/\S+/g, refer('other'));
      return refer(apacheDirectives[argument.toLowerCase() + letter] ?? 'other');
    });
}

/** `groups` has the variable of each group in `source`. */
export function toPattern(format: string, more: Readonly<Record<string, Variable>> = {}) {
  const known = new Map(Object.entries({ ...variables, ...more }));
  const [start = '', ...parts] = format.split(variableName);
  const groups: Variable[] = [];
  let source = RegExp.escape(start);
  let isAmbiguous = false;

  for (let at = 0; at < parts.length; at += 3) {
    const name = parts[at] ?? parts[at + 1]!;
    const next = parts[at + 2]!;
    const variable = known.get(name) ?? {};
    isAmbiguous ||= variable.form === undefined && next === '' && at + 3 < parts.length;
    if (variable.set !== undefined) groups.push(variable);
    source += `(${variable.set ? '' : '?:'}${variable.form ?? matchUntil(next, name)})${RegExp.escape(next)}`;
  }
  return { source, groups, isAmbiguous };
}

/** A value cannot contain the text that ends it, so a line that does not match costs little backtracking. */
function matchUntil(next: string, name: string): string {
  if (next.startsWith('"')) return String.raw`[^"\\]*(?:\\.[^"\\]*)*`;
  if (next !== '' && next !== ' ') return `(?:(?!${RegExp.escape(next)}).)*`;
  if (name === 'request') return String.raw`[A-Z]+ \S+ HTTP/[\d.]+|\S*`;
  if (/^upstream_|forwarded_for$/.test(name)) return wordList;
  return next === '' && name === 'http_user_agent' ? '.*' : String.raw`\S*`;
}

export function toReader(source: string, groups: readonly Variable[]): LineReader {
  const readers = new Map([[-1, compileReader(source, groups)]]);
  return (line, wanted = -1) => {
    if (!readers.has(wanted)) readers.set(wanted, compileNarrowReader(source, groups, wanted));
    return readers.get(wanted)!(line);
  };
}

/** Capturing and setting a field costs more than matching it. */
function compileNarrowReader(source: string, groups: readonly Variable[], wanted: number): LineReader {
  const isKept = groups.map(({ set, isCheck }) => isCheck || (findSetBits(set!) & wanted) !== 0);
  let at = 0;
  const narrow = source.replaceAll(/\\.|\[(?:\\.|[^\]])*\]|\((?!\?)/gs, (token) =>
    token === '(' && !isKept[at++] ? '(?:' : token,
  );
  return compileReader(
    narrow,
    groups.filter((_, position) => isKept[position]),
  );
}

/** The fields that a setter writes. Each takes a number, or a number with a unit. */
function findSetBits(set: Setter): number {
  const request = createRequest();
  for (const sample of ['200', '1s']) set(request, sample);
  return (
    request.values.reduce((bits, value, at) => (value === '' ? bits : bits | (1 << at)), request.known) || -1
  );
}

function compileReader(source: string, groups: readonly Variable[]): LineReader {
  const pattern = new RegExp(source, 's');
  const steps = groups
    .map(({ set, isSubstitute = false, isCheck = false }, at) => ({
      set: set!,
      rank: Number(isCheck) - Number(isSubstitute),
      group: at + 1,
    }))
    .sort((a, b) => a.rank - b.rank);

  return (line) => {
    const match = pattern.exec(line);
    if (match === null) return undefined;
    const request = createRequest();
    for (const { set, group } of steps) if (match[group] !== undefined) set(request, match[group]);
    return request;
  };
}
