/** The fields of a request, and how a logged value becomes one. */

export const requestColumns = {
  client: 'VARCHAR',
  username: 'VARCHAR',
  method: 'VARCHAR',
  path: 'VARCHAR',
  query: 'VARCHAR',
  status: 'INTEGER',
  bytes: 'BIGINT',
  referer: 'VARCHAR',
  agent: 'VARCHAR',
  duration: 'DOUBLE',
} as const;
export type Field = keyof typeof requestColumns;
export const fields = Object.keys(requestColumns) as Field[];

export interface Request {
  /** In the order of `fields`. An empty text is null. */
  readonly values: string[];
  /** One bit for each field that the line's format establishes, even if only as absent. */
  known: number;
}

export type Setter = (request: Request, value: string) => void;

const noValues = fields.map(() => '');
export const createRequest = (): Request => ({ values: noValues.slice(), known: 0 });
export const bitOf = (field: Field) => 1 << fields.indexOf(field);

/** A value of another form leaves the field unknown. */
function setField(field: Field, form?: RegExp): Setter {
  const position = fields.indexOf(field);
  return (request, value) => {
    const isAbsent = value === '-' || value === '';
    if (!isAbsent && form?.test(value) === false) return;
    request.values[position] = isAbsent ? '' : value;
    request.known |= 1 << position;
  };
}

const client = setField('client');
const method = setField('method');
const path = setField('path');
const query = setField('query');
const seconds = setField('duration', /^\d{1,12}(?:\.\d+)?(?:e-\d\d?)?$/);
const origin = /(?<=^| )[a-z]+:\/\/[^/ ]*(?=\/)/;
const secondsPerUnit: Readonly<Record<string, number>> = {
  ns: 1e-9,
  us: 1e-6,
  µs: 1e-6,
  ms: 1e-3,
  s: 1,
  m: 60,
  h: 3_600,
};

function target(request: Request, value: string): void {
  const mark = value.indexOf('?');
  path(request, mark < 0 ? value : value.slice(0, mark));
  query(request, mark < 0 ? '' : value.slice(mark + 1));
}

/** A request that is not HTTP has only a status. */
function requestLine(request: Request, value: string): void {
  const methodEnd = /^[A-Z]+ /.test(value) ? value.indexOf(' ') : 0;
  const targetEnd = value.indexOf(' ', methodEnd + 1);
  method(request, value.slice(0, methodEnd));
  const targetText = value.slice(methodEnd + 1, targetEnd < 0 ? undefined : targetEnd);
  target(request, methodEnd === 0 ? '' : targetText);
}

function setFraction(perSecond: number): Setter {
  return (request, value) => seconds(request, value && String(Number(value) / perSecond));
}

export const setters = {
  /** In a list of forwarded addresses, the client comes first. */
  client: (request, value) => client(request, value.includes(',') ? value.split(',', 1)[0]! : value),
  clientAndPort: (request, value) => client(request, value.replace(/^(?:\[(.*)\]|([\d.]+)):\d+$/, '$1$2')),
  username: setField('username'),
  method,
  path,
  query: (request, value) => query(request, value.replace(/^\?/, '')),
  target,
  url: (request, value) => target(request, value.replace(origin, '')),
  requestLine,
  /** Load balancers write the whole URL. */
  proxiedLine: (request, value) => requestLine(request, value.replace(origin, '')),
  /** Proxies write 0 or -1 if they sent no response. */
  status: setField('status', /^(?:\d{3}|0|-1)$/),
  bytes: setField('bytes', /^\d{1,18}$/),
  referer: setField('referer'),
  agent: setField('agent'),
  seconds,
  milliseconds: setFraction(1e3),
  microseconds: setFraction(1e6),
  nanoseconds: setFraction(1e9),
  /** Reads a duration as Go writes it, such as `1m30s`. */
  durationWithUnit(request, value) {
    if (!/^(?:[\d.]+(?:[nuµm]?s|m|h)){1,3}$/.test(value)) return;
    const parts = [...value.matchAll(/([\d.]+)(\D+)/g)];
    const total = parts.reduce((sum, [, count, unit]) => sum + Number(count) * secondsPerUnit[unit!]!, 0);
    seconds(request, total.toFixed(9));
  },
} satisfies Record<string, Setter>;
