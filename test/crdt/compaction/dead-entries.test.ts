/** What a retention that starts at the time 100 may omit. */
import { expect, test } from 'vitest';
import { createDeathTest } from '../../../node/runtime/graph/compaction/dead-entries.ts';
import { partial } from '../../harness/partial.ts';
import { expiringAt } from './author-log.ts';

interface Claim {
  retractedAt?: number;
  replacedAt?: number;
  /** The claim is in the log, and no longer in the view. */
  expiredAt?: number;
  relation?: 'from' | 'to';
  isCertified?: boolean;
  isNeeded?: boolean;
  subject?: string;
  predicate?: string;
}

/** The claims have the ids `ada/0`, `ada/1` and so on. */
function open(...list: Claim[]) {
  const claims = new Map<string, Claim>(list.map((claim, at) => [`ada/${at}`, claim]));
  const written = (at?: number) => (at === undefined ? undefined : { mark: { at } });
  const shown = [...claims].filter(([, { expiredAt }]) => expiredAt === undefined);
  const view = {
    nodes: new Map(shown.map(([id, body]) => [id, { id, body, retraction: written(body.retractedAt) }])),
    store: { relations: { at: (end: string, id: string) => (claims.get(id)?.relation === end ? [{}] : []) } },
    isCertified: (id: string) => claims.get(id)?.isCertified,
    conflicts: {
      findRetractor: ({ body }: { body: Claim }) => written(body.replacedAt),
      listNeededReplacers: ({ id, body }: { id: string; body: Claim }) => (body.isNeeded ? [id] : []),
    },
  };
  function find(_author: string, key: string) {
    const claim = list[Number(key.slice(2))];
    return claim && expiringAt(claim.expiredAt ?? 1e6);
  }
  const traces = {
    hasFaded: (_author: string, key: string, atMs: number) => key === 'd/faded' && atMs === 100,
  };

  const isDead = createDeathTest(partial({ view, traces, replica: { find } }), 100);
  return (key: string, at = 1, value = {}) => isDead(partial({ author: 'ada', key, value, mark: { at } }));
}

test.for<[Claim, boolean]>([
  [{}, false],
  [{ retractedAt: 99 }, true],
  [{ retractedAt: 100 }, false],
  [{ replacedAt: 99 }, true],
  [{ replacedAt: 100 }, false],
  [{ expiredAt: 99 }, true],
  [{ expiredAt: 101 }, false],
  [{ retractedAt: 9, relation: 'from' }, false],
  [{ retractedAt: 9, relation: 'to' }, false],
  [{ retractedAt: 9, isCertified: true }, false],
  [{ retractedAt: 9, isNeeded: true }, false],
])('the claim %j is dead, with its retraction and attestations: %s', ([claim, expected]) => {
  const isDead = open(claim);
  expect([isDead('e/0'), isDead('x/e/0'), isDead('a/ada/0')]).toEqual([expected, expected, expected]);
});

test('a trace is dead if it has faded and was written before the retention', () => {
  const isDead = open();
  expect([isDead('d/faded', 99), isDead('d/faded', 100), isDead('d/strong')]).toEqual([true, false, false]);
});

test('shared values, documents, relations and marks never die', () => {
  expect(['c/counter/n', 'y/doc', 'r/0', 'x/r/0', 't/retention'].filter((key) => open()(key))).toEqual([]);
});

test("another instance's retraction stays until its target is gone", () => {
  const isDead = open({ retractedAt: 9 }, { expiredAt: 9 });
  expect([0, 1, 2].map((id) => isDead(`a/ada/${id}`, 1, { retraction: true }))).toEqual([false, false, true]);
  expect(isDead('a/ada/2')).toBe(true);
});

test('each subject and predicate keeps its own replacer', () => {
  const needed = { retractedAt: 9, isNeeded: true };
  const isDead = open(needed, { ...needed, subject: 'other' }, { ...needed, predicate: 'other' });
  expect(['e/0', 'e/1', 'e/2'].filter((key) => isDead(key))).toEqual([]);
});
