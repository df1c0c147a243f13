/** The pages and events that a node sends to one agent, which may not read `rooms/secret`. */
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { serveTraces, type TraceComponents } from '../../../node/runtime/graph/serve-traces.ts';
import type { LocalAgent } from '../../../node/runtime/presence/index.ts';
import { accept, refuse } from '../../../protocol/errors.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import type { EdgeMessage } from '../../../protocol/messages.ts';
import { createField, listRooms } from './field.ts';

beforeEach(() => void vi.useFakeTimers({ now: 0 }));
afterEach(() => void vi.useRealTimers());

function open(mayEnter = true) {
  const field = createField();
  const sent: unknown[] = [];
  const uncommitted: (() => void)[] = [];
  const link = { isClosed: false, send: (text: string) => sent.push(JSON.parse(text)) };
  const scopes = () => ({ mayRead: (_: string, [name]: string[]) => name !== 'trace/rooms/secret' });

  const serve = serveTraces({
    core: {
      clock: { nowMs: () => Date.now() },
      clocks: { graphTimeMs: () => Date.now() },
      timers: {
        apply: (_: string, { dueAtMs }: { dueAtMs: number }, run: () => void) =>
          setTimeout(run, dueAtMs - Date.now()),
      },
      turn: { afterCommit: (run: () => void) => uncommitted.push(run) },
    },
    enter: () => (mayEnter ? accept({ traces: field.view, scopes }) : refuse('AMP-1404', 'Not a member.')),
  } as unknown as TraceComponents);

  const send = (message: object) =>
    serve({ did: 'ann', link } as unknown as LocalAgent, message as EdgeMessage);
  const subscribe = (traces: string, space = 'commons') =>
    send({ type: 'subscribe', subscription: traces, filter: { topic: 'graph', space, traces } });
  const query = (after?: string) =>
    send({
      type: 'query',
      request: 'r',
      what: 'traces',
      filter: { space: 'commons', location: 'rooms/', after },
    });

  function receive(ms = 0): unknown[] {
    vi.advanceTimersByTime(ms);
    for (const run of uncommitted.splice(0)) run();
    return sent.splice(0);
  }
  return { ...field, link, sent, send, subscribe, query, receive };
}

test('the first deposit is pushed with its commit, and those of the next second share an event', () => {
  const { subscribe, deposit, receive, sent } = open();
  subscribe('hall');
  deposit();
  vi.advanceTimersByTime(0);
  expect(sent).toEqual([]);
  expect(receive()).toMatchObject([{ event: { complete: true, traces: [{ amount: 1, at: 0 }] } }]);

  for (const location of ['hall', 'hall', 'hall/door']) deposit({ location });
  expect(vi.getTimerCount()).toBe(1);
  expect(receive(999)).toEqual([]);
  expect(receive(1)).toMatchObject([{ event: { traces: [{ amount: 1.5 }, { amount: 0.5 }] } }]);
  expect(vi.getTimerCount()).toBe(0);
});

test.each([
  [1, 0],
  [1.1, 1],
])('a deposit of %d on a trace that has lost 1 in the last second gives %i events', (amount, count) => {
  const { subscribe, deposit, receive } = open();
  deposit({ amount: 8 });
  subscribe('hall');
  receive(3_000);
  deposit({ amount, at: 3_000 });
  expect(receive()).toHaveLength(count);
});

test('each subscription gets its own prefix, until it ends', () => {
  const { subscribe, send, deposit, receive } = open();
  for (const prefix of ['none', 'a', 'b', 'c']) expect(subscribe(prefix)).toBe(true);
  send({ type: 'unsubscribe', subscription: 'c' });
  for (const location of ['ab', 'ba', 'c']) deposit({ location });
  expect(receive()).toMatchObject([
    { subscription: 'a', event: { traces: [{ location: 'ab' }] } },
    { subscription: 'b', event: { traces: [{ location: 'ba' }] } },
  ]);
});

test('a closed connection gets nothing, and costs no more timers', () => {
  const { subscribe, link, deposit, receive } = open();
  subscribe('');
  link.isClosed = true;
  deposit();
  deposit({ location: 'attic', amount: -1 });
  expect(receive()).toEqual([]);
  deposit();
  expect(vi.getTimerCount()).toBe(0);
});

test.each([
  [1_000, true],
  [1_001, false],
])('an event for %i traces holds 1,000, and is complete: %s', (count, complete) => {
  const { subscribe, deposit, receive } = open();
  subscribe('');
  for (const location of listRooms(count)) deposit({ location, by: location });
  const { event } = fieldsOf(receive()[0]) as { event: { traces: unknown[]; complete: boolean } };
  expect([event.traces.length, event.complete]).toEqual([1_000, complete]);
});

test('pages hold 1,000 traces, and leave out those that the agent may not read', () => {
  const { query, deposit, receive } = open();
  for (const location of [...listRooms(1_001), 'rooms/secret', 'yard']) deposit({ location, by: location });
  query('');
  const { items, complete } = fieldsOf(receive(1_000)[0]) as { items: unknown[]; complete: boolean };
  expect([items.length, complete]).toEqual([1_000, false]);

  query('rooms/1999');
  expect(receive()).toMatchObject([
    { complete: true, items: [{ location: 'rooms/2000', amount: 0.5, at: 0 }] },
  ]);
});

test('an agent may watch 1,000 prefixes, and only in the commons', () => {
  const { subscribe, receive } = open();
  subscribe('hall', '01890a5d-ac96-774b-bcce-b302099a8057');
  expect(receive()).toMatchObject([{ type: 'error' }]);
  for (const prefix of listRooms(1_001)) subscribe(prefix);
  expect(receive()).toMatchObject([{ code: 'AMP-1203' }]);
});

test('an agent that may not enter the space gets neither pages nor events', () => {
  const { subscribe, query, deposit, receive } = open(false);
  subscribe('');
  query('');
  deposit();
  expect(receive()).toMatchObject([{ code: 'AMP-1404' }, { code: 'AMP-1404' }]);
});

test('other queries and subscriptions are left to other handlers', () => {
  const { send, query } = open();
  expect(query()).toBe(false);
  expect(send({ type: 'query', what: 'agents', filter: { after: '' } })).toBe(false);
  expect(send({ type: 'subscribe', filter: { topic: 'graph' } })).toBe(false);
  expect(send({ type: 'unsubscribe', subscription: 'other' })).toBe(false);
});
