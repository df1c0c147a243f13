/** Reads requests whose fields have names: JSON, logfmt, LTSV and the W3C format of IIS and CloudFront. */
import type { LineReader } from './compile-format.ts';
import { bitOf, createRequest, type Request, setters } from './fields.ts';

/** In lower case, and with dots for nesting. A later name wins. A duration counts only if its unit is certain. */
const namesBySetter: Partial<Record<keyof typeof setters, string>> = {
  clientAndPort:
    'ip client remote_ip remote_addr remoteaddr clientip client_ip clienthost c-ip client.ip client.address req.remoteaddress httprequest.remoteip request.remote_addr request.remote_ip request.client_ip',
  username: 'user_id user username remote_user clientusername cs-username user.name',
  url: 'url path uri url.path url.original requestpath req.url httprequest.requesturl cs-uri cs-uri-stem request.uri request_uri',
  query: 'args query_string url.query cs-uri-query',
  requestLine: 'req request',
  method:
    'method http_method request_method requestmethod cs-method req.method request.method http.request.method httprequest.requestmethod',
  status:
    'status statuscode status_code response_code response_status downstreamstatus sc-status res.statuscode http.response.status_code httprequest.status',
  bytes:
    'size bytes bytes_out bytes_sent body_bytes_sent downstreamcontentsize sc-bytes http.response.body.bytes httprequest.responsesize',
  referer:
    'referer referrer http_referer http_referrer cs(referer) req.headers.referer request.headers.referer.0 httprequest.referer',
  agent:
    'ua useragent user_agent http_user_agent cs(user-agent) user_agent.original request_user-agent req.headers.user-agent request.headers.user-agent.0 httprequest.useragent',
  durationWithUnit: 'duration latency latency_human took service httprequest.latency',
  milliseconds: 'responsetime duration_ms latency_ms response_time_ms',
  nanoseconds: 'event.duration',
  seconds: 'reqtime request_time',
};

const rules = new Map(
  Object.entries(namesBySetter)
    .flatMap(([setter, names]) => names.split(' ').map((name) => ({ name, setter })))
    .map(({ name, setter }, rank) => [name, { rank, set: setters[setter as keyof typeof setters] }]),
);
const required = bitOf('method') | bitOf('path') | bitOf('status');
const depthMax = 4;
const logfmtPair = /(?<!\S)([\w.-]{1,64})=(?:"([^"\\]*(?:\\.[^"\\]*)*)"|(\S*))/g;
const ltsvPair = /(?:^|\t)([\w.-]{1,64}):([^\t]*)/g;

export const fieldsDirective = '#Fields: ';

export const readNamedFields: LineReader = (line) => {
  const values = readJson(line) ?? new Map<string, string>();
  if (values.size === 0) {
    for (const [, name, quoted, bare] of line.matchAll(line.includes('\tstatus:') ? ltsvPair : logfmtPair)) {
      values.set(name!.toLowerCase(), quoted ?? bare!);
    }
  }
  return toRequest(values);
};

/** Returns a reader for the lines below a `#Fields:` directive. */
export function compileDirective(directive: string): LineReader {
  const names = directive.slice(fieldsDirective.length).trim().toLowerCase().split(/\s+/);
  return (line) => {
    const cells = line.trimEnd().split(line.includes('\t') ? '\t' : ' ');
    return cells.length === names.length
      ? toRequest(new Map(names.map((name, at) => [name, cells[at]!])))
      : undefined;
  };
}

function readJson(line: string): Map<string, string> | undefined {
  const start = line.search(/\{ ?"/);
  if (start < 0) return undefined;

  const values = new Map<string, string>();
  function collect(object: object, prefix: string, depth: number): void {
    for (const [key, value] of Object.entries(object)) {
      const name = prefix + key.toLowerCase();
      if (typeof value !== 'object' || value === null) values.set(name, String(value ?? ''));
      else if (depth < depthMax) collect(value, `${name}.`, depth + 1);
    }
  }

  try {
    collect(JSON.parse(line.slice(start, line.lastIndexOf('}') + 1)), '', 1);
    return values;
  } catch {
    return undefined;
  }
}

function toRequest(values: ReadonlyMap<string, string>): Request | undefined {
  const request = createRequest();
  const names = [...values.keys()].filter((name) => rules.has(name));
  for (const name of names.sort((a, b) => rules.get(a)!.rank - rules.get(b)!.rank)) {
    const { set } = rules.get(name)!;
    const value = values.get(name)!;
    // An application uses these names for other things. nginx also logs requests that are not HTTP.
    if (set === setters.requestLine && !/^[A-Z]+ \S/.test(value) && values.get('status') !== '400') continue;
    set(request, value.replaceAll(/\p{Cc}/gu, ' '));
    // Without a question mark, the name may stand for the path alone.
    if (set === setters.url && !value.includes('?') && !/^req|original/.test(name)) {
      request.known &= ~bitOf('query');
    }
  }

  addServerFields(request, values);
  return (request.known & required) === required ? request : undefined;
}

/** Adds the fields whose names have a meaning only in one server's log. */
function addServerFields(request: Request, values: ReadonlyMap<string, string>): void {
  const isCaddy = values.has('request.proto') && values.has('request.uri');
  const isTraefik = values.has('downstreamstatus');
  if (isCaddy) request.known |= bitOf('referer') | bitOf('agent');

  const duration = values.get('duration');
  if (duration !== undefined && isCaddy) setters.seconds(request, duration);
  if (duration !== undefined && isTraefik) setters.nanoseconds(request, duration);

  // IIS writes whole milliseconds, and CloudFront seconds with a fraction.
  const taken = values.get('time-taken');
  if (taken !== undefined) setters[taken.includes('.') ? 'seconds' : 'milliseconds'](request, taken);
}
