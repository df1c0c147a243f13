/** A query for all workers of a skill also finds those that a full bucket has refused. */
import { expect, test } from 'vitest';
import { hasUnread, noteHolder, openCensus, takeOrigins } from '../../discovery/dht/census.ts';
import { type DhtQuery, poolSize, type Search, type Skill } from '../../discovery/dht/query-state.ts';
import { RefusedNodes } from '../../discovery/dht/refused-nodes.ts';
import { nodeOf } from '../harness/lone-core.ts';
import { partial } from '../harness/partial.ts';

const bucket = 'skill:draft';
const nodes = Array.from({ length: 1_001 }, (_, at) => nodeOf(at));

/** Each known worker runs on a node of its own. */
function startCensus(workerCount: number) {
  const limit = 200;
  const census = openCensus(partial({ limit, filter: { tags: [bucket] } }), 1);
  const ask = partial<DhtQuery>({ census, limit, hasBlindSpot: false, origins: new Set() });
  const search = partial<Search>({ bucket, ring: 0, isPage: false, unread: new Set() });
  const candidates = new Map(
    nodes.slice(0, workerCount).map((node) => [node, { capability: { body: { node } } }]),
  );
  return { ask, search, skill: partial<Skill>({ skill: 'draft', searches: [search], candidates }) };
}

test.for([
  [100, 1, bucket, true],
  [99, 1, bucket, false],
  [100, 2, bucket, false],
  [100, 1, 'fast', false],
] as const)(
  'a query for %i workers of %i skills with the tag %s is a census: %s',
  ([limit, skillCount, tag, isCensus]) => {
    expect(openCensus(partial({ limit, filter: { tags: [tag] } }), skillCount) !== undefined).toBe(isCensus);
  },
);

test('a census collects more workers than the pool of a search', () => {
  const { ask } = startCensus(0);

  expect(poolSize(ask)).toBe(200);
  expect(poolSize({ ...ask, census: undefined })).toBe(100);
});

const complete = { isFull: false, refusedNodes: [] };
const listing = { isFull: true, refusedNodes: nodes.slice(0, 5) };
const older = { isFull: false };
const olderFull = { isFull: true };

test.for([
  { when: 'nobody was refused', replies: [complete], workerCount: 199, goesOn: false },
  { when: 'it has reached its limit', replies: [complete], workerCount: 200, goesOn: true },
  { when: 'a holder lists nodes', replies: [listing, complete], workerCount: 1, goesOn: true },
  { when: 'an older holder is full', replies: [olderFull, older, complete], workerCount: 1, goesOn: true },
  { when: 'older holders have few records', replies: [older], workerCount: 63, goesOn: false },
  { when: 'older holders may have been full', replies: [older], workerCount: 64, goesOn: true },
])('a census suspects more workers when $when: $goesOn', ({ replies, workerCount, goesOn }) => {
  const { ask, search, skill } = startCensus(workerCount);
  for (const reply of replies) noteHolder(ask, search, reply);

  expect(hasUnread(ask, skill)).toBe(goesOn);
});

test.for([{ ring: 1 }, { isPage: true }, { bucket: 'other' }])(
  'a reply to the search %o says nothing of refused nodes',
  (fields) => {
    const { ask, search, skill } = startCensus(1);
    noteHolder(ask, { ...search, ...fields }, olderFull);

    expect(hasUnread(ask, skill)).toBe(false);
  },
);

test.for([
  [bucket, true],
  ['own', true],
  ['other', false],
] as const)('unread pages of the bucket %s matter: %s', ([name, matters]) => {
  const { ask, skill } = startCensus(1);
  skill.searches.push(partial({ bucket: name, unread: new Set([nodeOf(1)]) }));

  expect(hasUnread(ask, skill)).toBe(matters);
});

test('each other listed node is asked once, and no more nodes than workers are missing', () => {
  const { ask, search, skill } = startCensus(10);
  for (const reply of [listing, complete, olderFull]) noteHolder(ask, search, reply);
  ask.origins.add(`${nodeOf(1)} draft`);

  expect(takeOrigins(ask, skill, 2, nodeOf(0))).toEqual([nodeOf(2), nodeOf(3)]);
  expect(takeOrigins(ask, skill, 2, nodeOf(0))).toEqual([nodeOf(4)]);
  expect(hasUnread(ask, skill)).toBe(false);
});

test('without a list, the nodes of the known workers are asked', () => {
  const { ask, search, skill } = startCensus(3);
  noteHolder(ask, search, olderFull);

  expect(takeOrigins(ask, skill, 10, nodeOf(0))).toEqual([nodeOf(1), nodeOf(2)]);
});

test('a holder lists up to 1,000 nodes, and so long a list counts as incomplete', () => {
  const refused = new RefusedNodes();
  for (const node of nodes) refused.add(bucket, node, 100);
  const refusedNodes = refused.list(bucket, 0)!;
  expect(refusedNodes).toHaveLength(1_000);

  const { ask, search } = startCensus(1);
  noteHolder(ask, search, { isFull: true, refusedNodes: refusedNodes.slice(1) });
  expect(ask.hasBlindSpot).toBe(false);
  noteHolder(ask, search, { isFull: true, refusedNodes });
  expect(ask.hasBlindSpot).toBe(true);
});

test('a refused node is listed until its last record expires', () => {
  const refused = new RefusedNodes();
  refused.add(bucket, nodeOf(1), 300);
  refused.add(bucket, nodeOf(1), 100);
  refused.add(bucket, nodeOf(2), 200);

  expect(refused.purge(199)).toBe(200);
  expect(refused.purge(200)).toBe(300);
  expect(refused.list(bucket, 200)).toEqual([nodeOf(1)]);
  expect(refused.purge(300)).toBe(Infinity);
});

test('beyond 20,000 live entries, a holder gives no list until the omitted one has expired', () => {
  const refused = new RefusedNodes();
  for (let at = 0; at < 20_000; at++) refused.add(`skill:${at}`, nodes[0]!, 100);
  expect(refused.list(bucket, 0)).toEqual([]);

  refused.add(bucket, nodeOf(1), 200);
  expect(refused.list(bucket, 199)).toBeUndefined();

  refused.purge(200);
  refused.add(bucket, nodeOf(2), 300);
  expect(refused.list(bucket, 200)).toEqual([nodeOf(2)]);
});
