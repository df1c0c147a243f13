import { expect, test } from 'vitest';
import { type Entry, type Swarm, type SwarmTerms, SwarmView } from '../../apps/swarm/client/index.ts';
import type { Did } from '../../protocol/brand.ts';
import { describeSearch, listFailingWorkers, summariseSearch } from './describe-search.ts';

const originOf = (id: string) => ({ id, at: 0, author: id as Did, node: id });

function viewOf(
  attempts: readonly (readonly [id: string, worker: string, parent?: string | undefined, score?: number])[],
) {
  const view = new SwarmView({ goal: 'minimize', startScore: 400 } as SwarmTerms, originOf('start'));
  for (const [idea, worker, parent = view.start.id, score] of attempts) {
    view.add(
      { kind: 'attempt', idea, worker, parents: [parent], score, failure: 'boom' } as Entry,
      originOf(idea),
    );
  }
  return view;
}

test('the report blames the attempt that failed the holdout, and not those that built on it', () => {
  const view = viewOf([
    ['drop items', 'cheat', undefined, 100],
    ['widen the window', 'honest', 'drop items', 90],
  ]);
  const dropped = view.attempts.map(({ id, idea }) => ({
    id,
    idea,
    outcome: 'invalid' as const,
    reason: 'holdout',
  }));
  const result = { best: view.start, dropped, isImproved: false, verifierCount: 0, attemptCount: 2 };
  const report = summariseSearch({ id: 'one', view } as Swarm, { ...result, endReason: 'time', spent: {} });
  const text = JSON.stringify(describeSearch(report));
  expect(text).toMatch(/100 drop items \(cheat\).*1 attempt that built on/);
  expect(text).not.toContain('widen');
});

test('a worker is named if all its attempts failed', () => {
  const view = viewOf([
    ...[...'abc'].map((id) => [id, 'crashing'] as const),
    ...[...'def'].map((id) => [id, 'unlucky'] as const),
    ['g', 'unlucky', undefined, 500],
  ]);
  expect(listFailingWorkers(view)).toEqual([expect.stringMatching(/3 attempts of crashing.*boom/)]);
});
