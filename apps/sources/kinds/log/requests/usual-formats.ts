/** The access logs that need no declaration, as data. */
import { type LineReader, toPattern, toReader, type Variable } from './compile-format.ts';
import { bitOf, type Field, setters } from './fields.ts';
import { doubtRivalled, ipAddress, knownStatus } from './rival-values.ts';

const quoted = String.raw`[^"\\]*(?:\\.[^"\\]*)*`;
const prefix = String.raw`(?:\S{1,200} {1,16}){0,12}?`;
/** What syslog, a container runtime or Docker Compose puts before a line. */
const wrapper = /^[^"]*(?:: | std(?:out|err) F | \| )/;

/** The value stands where the Common Log Format has the field, but may belong to another. */
function assume(field: Field & keyof typeof setters, form: string): Variable {
  const bit = bitOf(field);
  return {
    form,
    isCheck: true,
    set(request, value) {
      setters[field](request, value);
      request.known &= ~bit;
      if (form !== quoted) doubtRivalled(request, value);
    },
  };
}

const unexplained = (form: string): Variable => ({ form, isCheck: true, set: doubtRivalled });

const variables: Readonly<Record<string, Variable>> = {
  prefix: { form: prefix },
  other_start: {
    ...unexplained(prefix),
    set(request, text) {
      if (text !== '') doubtRivalled(request, text.replace(wrapper, ''));
    },
  },
  other_middle: unexplained('.{0,1000}?'),
  other_end: unexplained('.{0,4000}'),
  named_values: { form: String.raw`(?: \w+=[^\s"]*(?!\S)){0,32}` },
  /** nginx's own packages add it to the Combined Log Format. */
  forwarded_for: { form: String.raw`(?: "(?:-|[\da-f]*[.:][\da-f.:, ]+)")?` },
  anything: { form: '.{0,1000}?' },
  word: { form: String.raw`\S+` },
  number: { form: String.raw`[+-]?[\d.]+|-` },
  padding: { form: ' {0,40}' },
  before_method: { form: '(?=[A-Z]+ )' },
  after_quote: { form: '(?<=")' },
  end: { form: '$' },
  word_end: { form: String.raw`(?!\S)` },
  time: { form: String.raw`[^\]]{8,64}` },
  /** A whole number could be the status. */
  extras: unexplained(String.raw`(?:(?:"[^" ]*"|\d+\.[\d.:]+|[a-zA-Z-]\S*) ){1,4}(?="[A-Z]+ )`),
  address: { form: `(?:${ipAddress})(?:, ?[\\w.:]+){0,16}`, set: setters.client },
  identity: { form: String.raw`(?!std(?:out|err) )[a-z][\w-]*|-` },
  user: {
    form: String.raw`(?!\d+(?:\.\d| ))[^\s"]+|[A-ZÀ-ɏ]\S*(?: [A-Za-zÀ-ɏ']+){1,3}`,
    set: setters.username,
  },
  numeric_user: assume('username', String.raw`\d+`),
  likely_client: assume('client', String.raw`[\w.:-]+`),
  likely_user: assume('username', String.raw`\S+`),
  /** A server refuses what is not HTTP. */
  sure_request: { form: `[A-Z]+ ${quoted}|${quoted}(?=" [045])`, set: setters.requestLine },
  other_request: {
    isCheck: true,
    set(request) {
      request.known = 0;
    },
  },
  known_status: { form: knownStatus, set: setters.status },
  likely_status: assume('status', String.raw`\d{3}`),
  proxy_status: { form: String.raw`\d{3}|0|-1`, set: setters.status },
  likely_bytes: assume('bytes', String.raw`\d{1,18}|-`),
  referer: { form: `-?|[a-z-]+://${quoted}`, set: setters.referer },
  /** Another header may stand in its place. */
  agent: { form: String.raw`(?!https?:|[\d.]+[",])${quoted}`, set: setters.agent },
  likely_referer: assume('referer', quoted),
  likely_agent: assume('agent', quoted),
  proxied_request: { set: setters.proxiedLine },
  method: { form: '[A-Z]{3,16}', set: setters.method },
  seconds: { form: String.raw`\d{1,9}\.\d{3}(?!\S)`, set: setters.seconds },
  go_duration: { form: String.raw`\S+`, set: setters.durationWithUnit },
  whole_ms: { form: String.raw`\d+ms`, set: setters.durationWithUnit },
  captures: { form: String.raw`(?:\{[^}]*\} ){0,2}` },
};

/** A list stands for alternatives, of which the first that fits is used. */
type Format = readonly (string | readonly string[])[];

const headers = [' "$referer" "$agent"$forwarded_for', ' "$likely_referer" "$likely_agent"', ''];
const duration = [
  '$end',
  // ingress-nginx and Traefik continue a whole line of the Combined Log Format.
  '$after_quote $number $seconds [',
  '$after_quote $number "$router" "$server" $whole_ms$end',
  '$other_middle rt=$seconds$named_values$other_end',
  '$other_middle request_time=$seconds$named_values$other_end',
  '$named_values$other_end',
];

/** No line has two of these formats. */
const distinct: Readonly<Record<string, Format>> = {
  common: [
    '$other_start$address - ',
    ['$user', '$numeric_user'],
    ' [$time] ',
    [
      '"$sure_request" $known_status',
      '"$sure_request" $likely_status',
      '$extras"$request" $known_status',
      '$extras"$request" $likely_status',
      '$likely_status "$before_method$request"',
      '"$other_request" $likely_status',
    ],
    [' $body_bytes_sent$word_end', '$word_end'],
    headers,
    duration,
  ],
  haproxy: [
    '$prefix$address:$number [$time] $word $word $number/$number/$number/$number/$request_time_ms $proxy_status ',
    ['$bytes_sent', '+$number'],
    ' $word $word $word $word $word $captures"$proxied_request"',
  ],
  envoy: [
    '$prefix[$time] "$request" $proxy_status $word ',
    // Istio
    ['', '$word $word "$failure" '],
    '$number $body_bytes_sent $request_time_ms $number "$http_x_forwarded_for" "$http_user_agent" "',
  ],
  awsLoadBalancer: [
    '$prefix$address:$number $word $number $number $number $proxy_status $number $number $bytes_sent "$proxied_request" "$http_user_agent"',
  ],
  uvicorn: ['$prefix$address:$number - "$request" $status$word_end'],
  gin: [
    '$prefix[GIN] $word - $word | $status |$padding$go_duration |$padding$address | $method$padding"$request_uri"',
  ],
};

/** Relatives of the Common Log Format. They also fit lines that a distinct format reads better. */
const loose: Readonly<Record<string, Format>> = {
  django: [
    ['', '$word stderr F ', '$word stdout F '],
    '[$time] "$sure_request" $known_status $body_bytes_sent$end',
  ],
  other: [
    ['$prefix$likely_client $identity $likely_user [$time', '$anything'],
    ['] "$sure_request" $likely_status', '] "$other_request" $likely_status'],
    [' $likely_bytes$word_end', ' $word', '$end'],
    headers.slice(1),
  ],
};

function compile(format: Format): LineReader {
  const parts = format.map((part) => [part].flat().map((alternative) => toPattern(alternative, variables)));
  const sources = parts.map((choices) => `(?:${choices.map(({ source }) => source).join('|')})`);
  return toReader(
    `^${sources.join('')}`,
    parts.flat().flatMap(({ groups }) => groups),
  );
}

export const distinctReaders = Object.values(distinct).map(compile);
export const looseReaders = Object.values(loose).map(compile);
