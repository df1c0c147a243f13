/** What a client makes of a node's pages and events. */
import { EventEmitter } from 'node:events';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { type DatedTrace, senseTraces } from '../../../client/connection/read-traces.ts';
import { watchTraces } from '../../../client/define/graph/watch-traces.ts';
import type { Self } from '../../../client.ts';
import type { Did } from '../../../protocol/brand.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { ann, listRooms } from './field.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const pass = (ms = 0) => vi.advanceTimersByTimeAsync(ms);
const undated = { location: 'hall', kind: 'dirty', amount: 2, authors: [ann] };
const hall = { ...undated, at: 10 };
const authors = [ann, 'ben' as Did];

/** The node answers from `stored`, which must be sorted by location. */
function open(stored: DatedTrace[]) {
  const events = new EventEmitter();
  function on(name: string, listener: () => void) {
    events.on(name, listener);
    return () => events.off(name, listener);
  }

  const askNode = vi.fn(async ({ filter }: { filter?: { after: string } }) => {
    const items = stored.filter(({ location }) => location > (filter?.after ?? '')).slice(0, 1_000);
    return filter ? { items, complete: items.length < 1_000 } : { traces: items };
  });
  const agent = {
    isUp: true,
    on,
    askNode,
    subscribe: (_: object, listener: () => void) => on('event', listener),
  };
  const self = {
    agent,
    traces: { sense: async () => stored },
    signal: new AbortController().signal,
  } as unknown as Self;

  /** Returns a list that gets each reported trace, and the error that ends the watch. */
  async function watch(skipsOld: boolean): Promise<unknown[]> {
    const seen: unknown[] = [];
    const add = (item: unknown) => seen.push(item);
    watchTraces(self, '', skipsOld, add).catch(add);
    await pass();
    return seen;
  }
  return { agent: self.agent, events, askNode, watch };
}

test('the positive traces that exist are reported, the strongest first', async () => {
  const stored = [1, 0, -1, 3].map((amount, at) => ({ ...hall, amount, kind: `${at}` }));
  expect(await open(stored).watch(false)).toEqual([
    { ...undated, amount: 3, kind: '3' },
    { ...undated, amount: 1, kind: '0' },
  ]);
});

test.each<[string, number, Partial<DatedTrace>]>([
  ['is unchanged', 0, {}],
  ['has faded', 0, { amount: 1 }],
  ['has grown', 1, { amount: 3 }],
  ['is weaker despite a deposit', 1, { amount: 1, at: 11 }],
  ['has another author with a slow clock', 1, { amount: 1, authors }],
  ['is of another kind', 1, { kind: 'wet' }],
  ['is at another location', 1, { location: 'attic' }],
  ['has become negative', 0, { amount: -1, at: 11 }],
])('after two reconnections, a trace that %s was reported %i times', async (_, count, change) => {
  const stored: DatedTrace[] = [hall];
  const { events, watch } = open(stored);
  const seen = await watch(true);
  stored[0] = { ...hall, ...change };

  for (let round = 0; round < 2; round++) {
    events.emit('down');
    await pass();
    expect(seen).toHaveLength(count);
  }
  expect([events.listenerCount('event'), events.listenerCount('down')]).toEqual([1, 1]);
});

test('events are reported in order and once, and only an incomplete one causes a reading', async () => {
  const { events, watch, askNode } = open([]);
  const seen = await watch(true);
  for (const amount of [1, 2, 2]) events.emit('event', { complete: true, traces: [{ ...hall, amount }] });
  await pass();
  expect(seen).toMatchObject([{ amount: 1 }, { amount: 2 }]);
  expect(askNode).toHaveBeenCalledTimes(1);

  events.emit('event', { complete: false, traces: [] });
  await pass();
  expect(askNode).toHaveBeenCalledTimes(2);
});

test.each([
  [9_999, 1],
  [10_000, 2],
])('after %i new traces, there were %i readings, which drop the faded ones', async (count, readCount) => {
  const { events, watch, askNode } = open([hall]);
  await watch(true);
  events.emit('event', {
    complete: true,
    traces: listRooms(count).map((location) => ({ ...hall, location })),
  });
  await pass();
  expect(askNode).toHaveBeenCalledTimes(readCount);
});

test.each([
  ['AMP-1505', undated],
  ['AMP-1404', { code: 'AMP-1404' }],
] as const)('only a timeout is retried: %s', async (code, first) => {
  const { watch, askNode } = open([hall]);
  askNode.mockRejectedValueOnce(new AmpError(code, 'No answer.'));
  expect(await watch(false)).toMatchObject([first]);
});

test.each([
  [1_001, true, 1_001, undefined],
  [1_001, false, 1_000, true],
  [999, true, 999, undefined],
])('of %i traces, a reading by prefix (%s) returns %i', async (count, isPrefix, length, isCut) => {
  const { agent } = open(listRooms(count).map((location) => ({ ...hall, location })));
  const traces = await senseTraces(agent, 'commons', 'rooms/', isPrefix);
  expect([traces.length, traces.isCut]).toEqual([length, isCut]);
});
