import { expect, test } from 'vitest';
import { documentedFailures } from '../../test/apps/providers/documented-failures.ts';
import { classifyRefusal, providerRows } from './provider-refusals.ts';
import { causeOfReply, encodeCause } from './reply-cause.ts';

const nowMs = Date.parse('2027-01-08T12:00:00Z');

function classify(status: number, error: object = {}, headers: Readonly<Record<string, string>> = {}) {
  return classifyRefusal({
    status,
    body: JSON.stringify({ error }),
    nowMs,
    readHeader: (name) => headers[name],
  });
}

test('each provider has a documented failure', () => {
  const toNames = (rows: readonly { provider: string }[]) => new Set(rows.map(({ provider }) => provider));
  expect(toNames(documentedFailures)).toEqual(toNames(providerRows));
});

test.each(documentedFailures)(
  '$provider, $name: the fault of the $fault',
  ({ status, message, error, headers, fault }) => {
    const cause = classify(status, { ...error, message }, headers);

    expect(cause.fault).toBe(fault);
    expect(cause.retryAfterMs !== undefined).toBe(fault === 'rate' || fault === 'service');
    // An input's refusal may quote the input.
    expect(cause.reason).toBe(fault === 'input' ? undefined : message);
    expect(
      causeOfReply(500, (name) => (name === 'x-ampmesh-cause' ? encodeCause(cause) : undefined), nowMs),
    ).toEqual(cause);
  },
);

test.each([
  [400, { fault: 'input', isRefused: true }],
  [401, { fault: 'account', isCommon: true, reason: 'No' }],
  [404, { fault: 'input' }],
  [408, { fault: 'input', retryAfterMs: 0 }],
  [429, { fault: 'rate', retryAfterMs: 0, reason: 'No' }],
  [500, { fault: 'input', retryAfterMs: 0 }],
  [502, { fault: 'service', retryAfterMs: 0, reason: 'No' }],
])('without a row, status %i decides', (status, cause) => {
  expect(classify(status, { message: 'No' })).toEqual(cause);
});

test.each([
  [{ 'retry-after': '3' }, { fault: 'rate', retryAfterMs: 3_000 }],
  [
    { 'retry-after': '3', 'retry-after-ms': '2500' },
    { fault: 'rate', retryAfterMs: 2_500 },
  ],
  [{ 'retry-after': 'Fri, 08 Jan 2027 12:00:07 GMT' }, { fault: 'rate', retryAfterMs: 7_000 }],
  [{ 'retry-after': 'Fri, 08 Jan 2027 11:00:00 GMT' }, { fault: 'rate', retryAfterMs: 0 }],
  [{ 'retry-after': '300' }, { fault: 'rate', retryAfterMs: 300_000 }],
  [{ 'retry-after': '301' }, { fault: 'account', resetsAt: nowMs + 301_000 }],
  [{ 'x-should-retry': 'false' }, { fault: 'account' }],
])('status 429 with %j', (headers, cause) => {
  expect(classify(429, {}, headers)).toMatchObject(cause);
});

test('a request that is exactly as large as the limit only has to wait', () => {
  expect(classify(429, { message: 'Limit 6000, Requested 6000' }).fault).toBe('rate');
});
