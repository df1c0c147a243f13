/** What a caller does when a worker refuses its call as `moved`. */
import { expect, onTestFinished, test, vi } from 'vitest';
import type { Outcome } from '../../../../client/calls/errors.ts';
import { createFailover, type Replica } from '../../../../client/calls/failover.ts';
import type { CallLink } from '../../../../client/calls/link.ts';
import type { OutgoingCalls } from '../../../../client/calls/outgoing-calls.ts';
import type { Did } from '../../../../protocol/brand.ts';
import { AmpError } from '../../../../protocol/errors.ts';
import { didOf } from '../../scope/rules/linked-agents.ts';

const replica = (name: string, more = {}): Replica => ({ did: didOf(name), ...more });
const refusal = (kind: string) => ({ error: { kind, message: '' } });
const moveTo = (name: string) => ({ ...refusal('moved'), value: { to: didOf(name) } });
const nameOf = (did: Did) => [...'abcde'].find((name) => didOf(name) === did)!;

/** The attempts get `replies` in order, and then a result. Returns them, with `!` after one that may not move. */
async function call(replicas: (isRetry: boolean) => readonly Replica[], replies: readonly Outcome[]) {
  const attempts: string[] = [];
  const outgoing = {
    viewOf: () => ({ state: 'alive', sent: new Set(), unsent: new Set(), heardAt: 0 }),
    silentMachineOf: () => undefined,
    async attempt(did: Did, { moveScope }: { moveScope?: string }) {
      const reply = replies[attempts.length] ?? { value: 'done' };
      attempts.push(`${nameOf(did)}${moveScope ? '' : '!'}`);
      return { itemCount: 0, ...reply };
    },
  };

  const link = { hasCalls: () => true, values: { until: () => ({}) } } as unknown as CallLink;
  const failover = createFailover(link, outgoing as unknown as OutgoingCalls, new AbortController().signal);
  const request = { skill: 'saw', value: '', timeoutMs: 3_600_000, isIdempotent: true };
  await failover.call(request, { replicas, moveScope: 'any' });
  return attempts.join(' ');
}

const pair = () => [replica('a'), replica('b')];

test.each([
  ['healthy', 'a c', {}],
  ['slow', 'a c', { health: { reason: 'slow', slowdown: 4 } }],
  ['failing', 'a a', { health: { reason: 'failing' } }],
  ['suspect', 'a a', { isSuspect: true }],
])('if the suggested replica is %s, the attempts are %s', async (_state, attempts, more) => {
  expect(await call(() => [...pair(), replica('c', more)], [moveTo('c')])).toBe(attempts);
});

test('a call moves at most eight times', async () => {
  expect(await call(pair, [...'babababa'].map(moveTo))).toBe('a b a b a b a b a!');
});

test('a call stays after two suggestions that it cannot follow', async () => {
  expect(await call(pair, [moveTo('e'), moveTo('e')])).toBe('a a a!');
});

test('an unknown replica is looked up again', async () => {
  const list = (isRetry: boolean) => (isRetry ? [...pair(), replica('c')] : pair());
  expect(await call(list, [moveTo('c')])).toBe('a c');
});

test.each([
  ['overloaded', 'a b a'],
  ['denied', 'a b b'],
])('with a move back to a replica that has answered %s, the attempts are %s', async (kind, attempts) => {
  expect(await call(pair, [refusal(kind), moveTo('a')])).toBe(attempts);
});

test.each([
  ['stopping', 'not-started'],
  ['unknown', 'unknown'],
])('if the last replica leaves after the error %s, the outcome is %s', async (kind, outcome) => {
  function list(isRetry: boolean) {
    if (isRetry) throw new AmpError('AMP-1406', 'No agent has the skill.');
    return pair();
  }
  await expect(call(list, [refusal(kind)])).rejects.toMatchObject({ facts: { outcome } });
});

test.each([
  ['four replicas keep their order', 'abcd', 0.5, 'a'],
  ['five replicas are shuffled', 'abcde', 0.5, 'e'],
  ['badly rated replicas keep their order', 'abcde', 0.4, 'a'],
])('for a first call, %s', async (_name, names, reputation, first) => {
  let drawCount = 0;
  const random = vi.spyOn(Math, 'random').mockImplementation(() => ++drawCount / 100);
  onTestFinished(() => random.mockRestore());

  expect(await call(() => [...names].map((name) => replica(name, { reputation })), [])).toBe(first);
});
