/** The access logs that need no declaration, as data. */
import { STATUS_CODES } from 'node:http';
import { type LineReader, toPattern, toReader, type Variable } from './compile-format.ts';
import { bitOf, type Field, type Setter, setters } from './fields.ts';

export const ipAddress = String.raw`\d{1,3}(?:\.\d{1,3}){3}|[\da-f:]{0,34}::[\da-f:.]{0,39}|(?:[\da-f]{1,4}:){7}[\da-f]{1,4}`;
/** Those of nginx and of common proxies. */
const ownStatuses = /^(?:000|009|419|444|46[0-4]|49[4-9]|52[0-7])$/;

/** The value stands where the Common Log Format has it, but other formats have something else there. */
function setLikely(field: Field & keyof typeof setters, isSure = (_value: string) => false): Setter {
  const set = setters[field];
  const bit = bitOf(field);
  return (request, value) => {
    set(request, value);
    if (!isSure(value)) request.known &= ~bit;
  };
}

const variables: Readonly<Record<string, Variable>> = {
  prefix: { form: String.raw`(?:\S{1,200} {1,16}){0,12}?` },
  anything: { form: '.{0,1000}?' },
  word: { form: String.raw`\S+` },
  number: { form: String.raw`[+-]?[\d.]+|-` },
  padding: { form: ' {0,40}' },
  before_method: { form: '(?=[A-Z]+ )' },
  end: { form: '$' },
  word_end: { form: String.raw`(?!\S)` },
  no_number: { form: String.raw`(?!\S| \d+(?!\S))` },
  time: { form: String.raw`[^\]]{8,64}` },
  /** A whole number could be the status. */
  extras: { form: String.raw`(?:(?:"[^" ]*"|\d+\.[\d.:]+|[a-zA-Z-]\S*) ){1,4}(?="[A-Z]+ )` },
  address: { form: `(?:${ipAddress})(?:, ?[\\w.:]+){0,16}`, set: setters.client },
  identity: { form: String.raw`(?!std(?:out|err) )[a-z][\w-]*|-` },
  user: {
    form: String.raw`(?!\d+\.\d)[^\s"]+|[A-ZÀ-ɏ]\S*(?: [A-Za-zÀ-ɏ']+){1,3}`,
    set: setLikely('username', (value) => Number.isNaN(Number(value))),
  },
  likely_client: { form: String.raw`[\w.:-]+`, set: setLikely('client') },
  likely_user: { form: String.raw`\S+`, set: setLikely('username') },
  status: {
    form: String.raw`\d{3}`,
    set: setLikely('status', (value) => value in STATUS_CODES || ownStatuses.test(value)),
  },
  likely_status: { form: String.raw`\d{3}`, set: setLikely('status') },
  proxy_status: { form: String.raw`\d{3}|0|-1`, set: setters.status },
  likely_bytes: { form: String.raw`\d{1,18}|-`, set: setLikely('bytes') },
  referer: { form: String.raw`-?|[a-z-]+://[^"\\]*(?:\\.[^"\\]*)*`, set: setters.referer },
  /** Another header may stand in its place. */
  agent: {
    form: String.raw`(?!https?:|[\d.]+[",]|-" "[A-Za-z][\w-]*/)[^"\\]*(?:\\.[^"\\]*)*`,
    set: setters.agent,
  },
  likely_referer: { set: setLikely('referer') },
  likely_agent: { set: setLikely('agent') },
  proxied_request: { set: setters.proxiedLine },
  method: { form: '[A-Z]{3,16}', set: setters.method },
  seconds: { form: String.raw`\d{1,9}\.\d{3}(?!\S)`, set: setters.seconds },
  go_duration: { form: String.raw`\S+`, set: setters.durationWithUnit },
  captures: { form: String.raw`(?:\{[^}]*\} ){0,2}` },
};

/** A list stands for alternatives, of which the first that fits is used. */
type Format = readonly (string | readonly string[])[];

const headers = [' "$referer" "$agent"', ' "$likely_referer" "$likely_agent"', ''];
const size = [' $body_bytes_sent$no_number', ' $likely_bytes$word_end', '$word_end'];
const duration = [
  '$end',
  // ingress-nginx and Traefik
  ' $number $seconds [',
  ' $number "$router" "$server" $go_duration$end',
  '$anything rt=$seconds',
  '$anything request_time=$seconds',
  '',
];

/** No line has two of these formats. */
const distinct: Readonly<Record<string, Format>> = {
  common: [
    '$prefix$address - $user [$time] ',
    ['"$request" $status', '$extras"$request" $status', '$likely_status "$before_method$request"'],
    size,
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
  django: [['', '$word stderr F ', '$word stdout F '], '[$time] "$request" $status $body_bytes_sent$end'],
  other: [
    ['$prefix$likely_client $identity $likely_user [$time', '$anything'],
    '] "$request" $likely_status',
    [' $likely_bytes$word_end', ' $word', '$end'],
    headers.slice(1),
  ],
};

function compile(format: Format): LineReader {
  const parts = format.map((part) => [part].flat().map((one) => toPattern(one, variables)));
  const sources = parts.map((choices) => `(?:${choices.map(({ source }) => source).join('|')})`);
  return toReader(
    `^${sources.join('')}`,
    parts.flat().flatMap(({ groups }) => groups),
  );
}

export const distinctReaders = Object.values(distinct).map(compile);
export const looseReaders = Object.values(loose).map(compile);
