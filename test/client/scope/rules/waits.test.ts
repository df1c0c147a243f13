/** What a handler's waits do to its place, when a reply is cancelled, and what outlives a handler. */
import { expect, test } from 'vitest';
import { Limiter } from '../../../../client/calls/index.ts';
import { openScope, readScope, type Scope } from '../../../../client/define/handlers/handler-scope.ts';
import { runForRequester } from '../../../../client/define/handlers/run-handler.ts';
import { waitIn } from '../../../../client/define/handlers/wait-in.ts';
import type { Self } from '../../../../client/define/types.ts';
import { deadlineIn, endScope, neverAborted } from '../../../../client/scope/index.ts';
import { Account } from '../../../../client/thinking/index.ts';
import { pass, useFakeTime } from '../../../harness/fake-time.ts';
import { linkAgents } from './linked-agents.ts';

useFakeTime();

const forever = () => new Promise<never>(() => undefined);
const open = (terms = {}) => openScope({ signal: neverAborted(), traceparent: undefined, ...terms });

/** Starts a ballot's handler that never returns. */
async function startReply() {
  const { boss, worker, lose } = linkAgents();
  const account = new Account(boss);
  const self = { agent: worker, signal: neverAborted() } as Self;
  const request = {
    from: boss.did,
    account: account.address,
    deadlineAt: Date.now() + 3_600_000,
    traceparent: undefined,
  };
  const started = Promise.withResolvers<Scope>();

  function handle() {
    started.resolve(readScope()!);
    return forever();
  }
  void runForRequester(self, () => self, request, handle);
  await pass(1_000);
  return { account, scope: await started.promise, loseRequester: () => lose(boss) };
}

const waits = [
  { kind: 'time', freeFor: [], isCancelled: false },
  { kind: 'llm', freeFor: [], isCancelled: true },
  { kind: 'work', freeFor: ['own', 'other'], isCancelled: false },
  { kind: 'offers', freeFor: ['other'], isCancelled: false },
  { kind: 'person', freeFor: ['own', 'other'], isCancelled: true },
] as const;

test.each(waits)('a wait for $kind frees the place for the skills $freeFor', async ({ kind, freeFor }) => {
  const limiter = new Limiter(1);
  const signal = neverAborted();
  const reserved = await limiter.reserve(
    { deadlineAt: Infinity, signal, queueMax: 0 },
    { share: 1, skill: 'own' },
  );

  const place = reserved.use(signal);
  const lendDuring: typeof place.freeDuring = (wait) => place.lendDuring(wait, 'listener');
  void waitIn(open({ place: { ...place, lendDuring } }), kind, forever);
  expect(['own', 'other'].filter((skill) => !limiter.isFullFor(skill, ['listener']))).toEqual(freeFor);
});

test.each(waits)(
  'a reply that waits for $kind ends when its requester has enough: $isCancelled',
  async ({ kind, isCancelled }) => {
    const { account, scope } = await startReply();
    void waitIn(scope, kind, forever);
    expect(scope.signal.aborted).toBe(false);

    await account.close();
    await pass();
    expect(scope.signal.aborted).toBe(isCancelled);
  },
);

test.each(waits)(
  'an unwanted reply ends when it begins to wait for $kind: $isCancelled',
  async ({ kind, isCancelled }) => {
    const { account, scope } = await startReply();
    await account.close();
    await pass();

    void waitIn(scope, kind, forever);
    expect(scope.signal.aborted).toBe(isCancelled);
  },
);

test('an unwanted reply that has finished thinking gets five minutes', async () => {
  const { account, scope } = await startReply();
  await waitIn(scope, 'llm', async () => 'yes');
  await account.close();
  await pass(299_999);
  expect(scope.signal.aborted).toBe(false);

  await pass(1);
  expect(scope.signal.reason).toMatchObject({ code: 'AMP-1505' });
});

test('a reply ends at once if its requester is cancelled', async () => {
  const { account, scope } = await startReply();
  await account.close('left');
  await pass();
  expect(scope.signal.aborted).toBe(true);
});

test('a reply ends about 30 s after its requester is lost', async () => {
  const { scope, loseRequester } = await startReply();
  await pass(60_000);
  loseRequester();
  await pass(29_000);
  expect(scope.signal.aborted).toBe(false);

  await pass(7_000);
  expect(scope.signal.aborted).toBe(true);
});

test.each([false, true])(
  'leftover work loses its deadline, and keeps the account if its handler has failed: %s',
  (hasFailed) => {
    const terms = { account: new Account(linkAgents().boss).address };
    const scope = open({ terms, deadlineAt: 5 });
    endScope(scope, hasFailed);

    expect(readScope(scope)?.terms).toBe(hasFailed ? terms : undefined);
    expect(deadlineIn(readScope(scope))).toBe(Infinity);
  },
);

test.each([
  ['waits', true, forever, neverAborted()],
  ['has finished', false, async () => undefined, neverAborted()],
  ['is cancelled', false, forever, AbortSignal.abort()],
])('the bill names a failed handler whose other branch %s: %s', async (_state, isNamed, wait, signal) => {
  const scope = open({ terms: { account: new Account(linkAgents().boss).address }, signal });
  void waitIn(scope, 'work', wait);
  await pass();
  expect(endScope(scope, true)).toBe(isNamed);
});
