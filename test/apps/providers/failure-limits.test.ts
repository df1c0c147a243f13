/** The one limit of an agent's retries and its node's failover. */
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import type { CatalogEntry } from '../../../node/model-sharing/catalog.ts';
import { createFailureLimits } from '../../../node/model-sharing/failure-limits.ts';

const serverOf = (agent: string) => ({ credential: { agent } }) as CatalogEntry;
const a = serverOf('a');
const b = serverOf('b');
const c = serverOf('c');
const replyOf = (status: number, headers = {}) => ({ status, headers, body: [] });
const failed = replyOf(500);
const ended = replyOf(502, { 'amp-down': 'ended' });
const withSchema = '{"response_format":{}}';
let limits: ReturnType<typeof createFailureLimits>;

const request = ({ signer = 'ann', model = 'qwen', body = withSchema } = {}) =>
  limits(signer, model, Buffer.from(body));

function fail(count: number, reply = failed): void {
  for (let at = 0; at < count; at++) request().noteFailure(a, reply);
}

beforeEach(() => {
  vi.useFakeTimers();
  limits = createFailureLimits();
});
afterEach(() => vi.useRealTimers());

test.each([
  ['fourth failure', 4, failed],
  ['second closed connection', 2, ended],
])('the %s ends the retries, and a later request starts afresh', (_, count, reply) => {
  fail(count - 1, reply);
  expect(request().narrow([a, b, c])).toEqual([a, b, c]);
  expect(request().conclude(reply, true)).toEqual(reply);

  fail(1, reply);
  expect(request().narrow([a, b, c])).toEqual([]);
  expect(request().conclude(reply, true).headers).toMatchObject({
    ...reply.headers,
    'x-should-retry': 'false',
  });
  expect(request().narrow([a, b])).toEqual([a, b]);
});

test.each([replyOf(429), replyOf(503, { 'retry-after': '0' }), replyOf(502, { 'amp-down': '1' })])(
  'a rate limit or an unreachable server does not count: $status',
  (reply) => {
    fail(4, reply);
    expect(request().narrow([a])).toEqual([a]);
    expect(request().hasEndedServer).toBe(false);
  },
);

test('a request that may have crashed a server never goes to the last other one', () => {
  fail(1, ended);

  expect(request().narrow([a, b])).toEqual([a]);
  expect(request().narrow([b])).toEqual([]);
  expect(request().narrow([b, c])).toEqual([b, c]);
  expect(request().hasEndedServer).toBe(true);
});

test('a request without a schema goes to the last server, after its first one has stopped', () => {
  const plain = { body: '{"messages":[{"content":"\\"response_format\\""}]}' };
  request(plain).noteFailure(a, ended);

  expect(request(plain).narrow([a, b])).toEqual([a, b]);
  expect(request(plain).narrow([b])).toEqual([b]);
});

test('a closed connection is one of the four failures', () => {
  fail(3);
  fail(1, ended);
  expect(request().narrow([a])).toEqual([]);
});

test('a success forgets the failures', () => {
  fail(3);
  request().conclude(replyOf(200), false);
  fail(3);
  expect(request().narrow([a])).toEqual([a]);
});

test.each([{ signer: 'bob' }, { model: 'llama' }, { body: 'Hello' }])(
  'a request with %j has its own limit',
  (other) => {
    fail(4);
    expect(request(other).narrow([a])).toEqual([a]);
  },
);

test('failures are remembered for 30 s after the latest one', () => {
  for (let at = 0; at < 4; at++) {
    fail(1);
    vi.advanceTimersByTime(30_000);
  }
  expect(request().narrow([a])).toEqual([]);

  vi.advanceTimersByTime(1);
  expect(request().narrow([a])).toEqual([a]);
});
