/** What a search tells the holders that it asks. */
import { expect, test } from 'vitest';
import { ownBucket } from '../../discovery/dht/bucket-keys.ts';
import { planRequests } from '../../discovery/dht/query-requests.ts';
import { newSearch, type Search } from '../../discovery/dht/query-state.ts';
import { nodeOf } from '../harness/lone-core.ts';
import { partial } from '../harness/partial.ts';

const bucket = 'skill:draft';
const census = { bucket };
const query = { similarityMin: 0.3, filter: { tags: [bucket] } };

const candidates = new Map(
  [
    { id: 'good', node: 1, similarity: 0.7, isAbsent: false },
    { id: 'best', node: 2, similarity: 0.8, isAbsent: false },
    { id: 'offline', node: 1, similarity: 0.9, isAbsent: true },
  ].map(({ id, node, ...more }) => [id, { capability: { id, body: { node: nodeOf(node) } }, ...more }]),
);

function plan(ask: object, search: Partial<Search> = {}, enoughCount = 1) {
  return planRequests(
    partial({
      ask: { limit: 10, query, ...ask },
      skill: { vector: Int8Array.of(1), candidates },
      search: { ...newSearch(bucket), wantedCount: 7, ...search },
    }),
    enoughCount,
    partial({ space: 'words', dimensions: 1 }),
  );
}

test('a request has the filter of its query, and the limit of its search', () => {
  expect(plan({})(nodeOf(1))).toMatchObject({ buckets: [bucket], filter: query.filter, limit: 7 });
});

test.for([
  [1, 0.8],
  [2, 0.7],
  [3, 0.3],
] as const)('if %i online candidates are enough, a record needs the similarity %d', ([count, similarity]) => {
  expect(plan({}, {}, count)(nodeOf(1)).similarityMin).toBe(similarity);
});

test.for([
  ['a holder in a census', { census }, bucket, ['best', 'good', 'offline']],
  ['a node that a search asks for its own', {}, ownBucket, ['best', 'good', 'offline']],
  ['a node that a census asks for its own', { census }, ownBucket, ['good', 'offline']],
] as const)('%s is told which records to omit', ([, ask, asked, have]) => {
  expect(plan(ask, { bucket: asked })(nodeOf(1)).have).toEqual(have);
});

test.for([
  ['the first ring of a census', true, { census }, {}],
  ['a later ring', undefined, { census }, { ring: 1 }],
  ['a further page', undefined, { census }, { isPage: true }],
  ['another bucket', undefined, { census }, { bucket: 'fast' }],
  ['an ordinary search', undefined, {}, {}],
] as const)('in %s, `wantsAll` is %s', ([, wantsAll, ask, search]) => {
  expect(plan(ask, search)(nodeOf(1)).wantsAll).toBe(wantsAll);
});
