import { expect, test } from 'vitest';
import { partial } from '../../test/harness/partial.ts';
import type { CatalogEntry } from './catalog.ts';
import type { InferenceRequest } from './inference-request.ts';
import { ServerPool, sampleSize, smallPoolMax } from './server-pool.ts';
import { createServerStates, keyOf } from './server-states.ts';

const longText = 'A long manual. '.repeat(200);
const requestOf = (text: string) => partial<InferenceRequest>({ task: '', turns: [{ text }] });

function listServers(length: number): CatalogEntry[] {
  return Array.from({ length }, (_, at) =>
    partial<CatalogEntry>({ credential: { agent: `gpu-${at}` }, model: { name: 'small' }, slots: 8 }),
  );
}

function openPool(servers: readonly CatalogEntry[], avoidedKey?: string) {
  const reasonOf = (_kind: string, key: string) => (key === avoidedKey ? 'slow' : undefined);
  const states = createServerStates(partial({ reasonOf }));
  return { pool: new ServerPool(servers, states), states };
}

const servers = listServers(4);
const findHome = (among: readonly CatalogEntry[], text = longText) =>
  openPool(among).pool.findHome(requestOf(text));
const home = servers.find((server) => keyOf(server) === findHome(servers))!;
const nextHomeKey = findHome(servers.filter((server) => server !== home));

test('all nodes send calls with the same long opening to the same server', () => {
  expect(findHome(servers.toReversed(), `${longText}Another question`)).toBe(keyOf(home));
});

test('different openings spread over all servers', () => {
  const homes = Array.from({ length: 40 }, (_, at) => findHome(servers, `${at} ${longText}`));
  expect(new Set(homes).size).toBe(servers.length);
});

test('a short prompt prefers no server', () => {
  expect(findHome(servers, 'Hello')).toBeUndefined();
});

test.each([
  ['stay at a home that has a few calls more than the others', 2, 0, keyOf(home)],
  ['stay at a home that is as full as the others', 8, 8, keyOf(home)],
  ['spill to the next home if the first is far above the mean load', 6, 0, nextHomeKey],
])('calls %s', (_, homeCalls, otherCalls, key) => {
  const { pool, states } = openPool(servers);
  for (const server of servers) states.stateOf(server).ownCalls = server === home ? homeCalls : otherCalls;

  expect(pool.findHome(requestOf(longText))).toBe(key);
});

test('a home that is rate-limited or avoided gives way to the next', () => {
  const { pool, states } = openPool(servers);
  states.noteLimit(home, 3_600_000);

  expect(pool.findHome(requestOf(longText))).toBe(nextHomeKey);
  expect(openPool(servers, keyOf(home)).pool.findHome(requestOf(longText))).toBe(nextHomeKey);
});

test('a call compares all servers of a small pool, and its own and a few others of a large one', () => {
  expect(openPool(listServers(smallPoolMax)).pool.draw([])).toHaveLength(smallPoolMax);

  const drawn = openPool(listServers(100)).pool.draw(['gone', 'gpu-42']).map(keyOf);
  expect(drawn[0]).toBe('gpu-42');
  expect(drawn.length).toBeLessThanOrEqual(1 + sampleSize);
});
