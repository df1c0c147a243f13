/** Whom a busy replica asks for a place, and which of its work moves. */
import { expect, test } from 'vitest';
import type { CallEndpoint } from '../../../../client/calls/endpoint.ts';
import { Overflow } from '../../../../client/calls/index.ts';
import type { Did } from '../../../../protocol/brand.ts';
import type { MoveScope, VacancyReply } from '../../../../protocol/calls/index.ts';
import { pass, useFakeTime } from '../../../harness/fake-time.ts';

useFakeTime();

const work = { from: 'caller' as Did, scope: 'any' as MoveScope };

/** The worker's queue has the numbers from 0, and a new call would end there after 3 s. */
function open({
  queued = 1,
  replicas = 1,
  isInstance = false,
  isRetiring = false,
  from = 'caller',
  scope = 'any',
}) {
  const requests: (PromiseWithResolvers<unknown> & { value: object })[] = [];
  const moved: number[] = [];
  const calls = {
    serve: () => () => undefined,
    call({ value }: { value: object }) {
      requests.push({ value, ...Promise.withResolvers() });
      return requests.at(-1)!.promise;
    },
  };

  const listed = Array.from({ length: replicas }, (_, at) => ({ did: `r${at}` as Did, isInstance }));
  const overflow = new Overflow(calls as unknown as CallEndpoint, {
    name: 'saw',
    terms: 'v1',
    describe: () => ({ freeCount: 0, queuedCount: queued, waitMs: 2_000, usualMs: 1_000 }),
    listReplicas: async () => listed,
    isFailing: () => false,
    isRetiring: () => isRetiring,
  });
  const starts = Array.from({ length: queued }, (_, at) =>
    overflow.add({ from, scope } as typeof work, () => moved.push(at)),
  );

  async function offer(reply: Partial<VacancyReply> = {}): Promise<void> {
    await pass(10);
    requests[0]!.resolve({ count: 1, queuedCount: 0, usualMs: 0, ...reply });
    await pass();
  }
  return { overflow, listed, requests, moved, starts, offer };
}

test('a worker asks once its work has waited for 10 ms', async () => {
  const { requests } = open({ queued: 2 });
  await pass(9);
  expect(requests).toEqual([]);

  await pass(1);
  expect(requests).toMatchObject([{ value: { count: 2, waitedMs: 10, terms: 'v1' } }]);
});

test.each([
  [1, 4],
  [5, 8],
  [90, 64],
])('%i waiting calls keep %i requests open', async (queued, count) => {
  const { requests } = open({ queued, replicas: 100 });
  await pass(1_500);
  expect(requests).toHaveLength(count);
});

test.each([
  ['the oldest work moves first', { queued: 3 }, { count: 2 }, [0, 1]],
  ['nothing moves without a free place', {}, { count: 0 }, []],
  ['work does not move to its own sender', { from: 'r0' }, {}, []],
  ['work does not move to a replica that has sent it', { from: 'r0', isInstance: true }, {}, []],
  ['work for a deployed agent does not move to a stranger', { scope: 'instances' }, {}, []],
  ['work for a deployed agent moves to its replica', { scope: 'instances', isInstance: true }, {}, [0]],
  ['a replica that needs three times as long gets work', {}, { usualMs: 9_000 }, [0]],
  ['an even slower replica gets nothing', {}, { usualMs: 9_001 }, []],
  ['short work moves in batches of half a second', { queued: 20 }, { usualMs: 125 }, [0, 1, 2, 3]],
  ['a batch is at most a fair share', { queued: 7, replicas: 2 }, { usualMs: 1 }, [0, 1]],
  ['a new replica gets no batch', { queued: 20 }, {}, [0]],
  ['an idle successor gets the whole queue', { queued: 3, isRetiring: true }, {}, [0, 1, 2]],
  [
    'a busy successor gets the work that loses no position',
    { queued: 4, isRetiring: true },
    { count: 0, queuedCount: 2 },
    [2, 3],
  ],
])('%s', async (_name, init, reply, expected) => {
  const { moved, offer } = open(init);
  await offer(reply);
  expect(moved).toEqual(expected);
});

test('work that has started meanwhile stays, and the offer is returned', async () => {
  const { requests, moved, starts, offer } = open({});
  await pass(10);
  starts[0]!();
  await offer();

  await pass(10_000);
  expect(moved).toEqual([]);
  expect(requests).toMatchObject([{ value: { count: 1 } }, { value: { count: 0 } }]);
});

test('a replica that has refused is no successor, and is left alone for 5 s', async () => {
  const { overflow, requests } = open({});
  await pass(10);
  requests[0]!.reject(new Error('it is stopping'));
  await pass();
  expect(overflow.findSuccessor(work)).toBeUndefined();

  await pass(4_999);
  expect(requests).toHaveLength(1);
  await pass(700);
  expect(requests).toHaveLength(2);
});

test('a busy replica is asked again, and is a successor while its answer is recent', async () => {
  const { overflow, requests, offer } = open({});
  await offer({ count: 0 });
  await pass(2_099);
  expect(requests).toHaveLength(2);
  expect(overflow.findSuccessor(work)).toBe('r0');
  expect(overflow.findSuccessor({ ...work, from: 'r0' as Did })).toBeUndefined();

  await pass(1);
  expect(overflow.findSuccessor(work)).toBeUndefined();
});

test('an added replica gets a part of the backlog', async () => {
  const { listed, moved, offer } = open({ replicas: 0 });
  await pass(5_000);
  listed.push({ did: 'new' as Did, isInstance: false });

  await pass(700);
  await offer();
  expect(moved).toEqual([0]);
});

test('a stopped worker ignores a late offer', async () => {
  const { overflow, moved, offer } = open({});
  await pass(10);
  overflow.stop();
  await offer();
  expect(moved).toEqual([]);
});
