import { expect, test } from 'vitest';
import type { Did } from '../../../protocol/brand.ts';
import { chooseStrategy } from './choose-strategy.ts';
import type { Entry, SwarmTerms } from './entries.ts';
import { SwarmView } from './swarm-view.ts';
import type { Assignment } from './types.ts';

/** What `count` workers that start together get, as "strategy source on parent". */
function assign(count: number, attempts: Readonly<Record<string, object>>): string[] {
  const originOf = (id: string, at: number) => ({ id, at, author: 'a' as Did, node: 'a' });
  const view = new SwarmView({ goal: 'maximize', startScore: 10 } as SwarmTerms, originOf('start', 0));
  for (const [at, [id, entry]] of Object.entries(attempts).entries()) {
    view.add({ kind: 'attempt', parents: ['start'], diff: id, ...entry } as Entry, originOf(id, at + 1));
  }
  const running: Assignment[] = [];
  return Array.from({ length: count }, () => {
    const { assignment, parent } = chooseStrategy({
      view,
      running,
      parent: view.byClaim[0]!,
      trails: new Map(),
      mayBuildOn: () => true,
      random: () => 0,
      strategies: ['refine', 'rewrite', 'combine', 'repair'],
    });
    running.push(assignment);
    return `${assignment.strategy} ${assignment.source?.id ?? '-'} on ${parent.id}`;
  });
}

test('workers that start together get different strategies, and a second refiner another parent', () => {
  const attempts = {
    best: { score: 20 },
    gain: { score: 15 },
    young: { score: 9, strategy: 'rewrite' },
    crash: { output: 'TypeError' },
  };
  expect(assign(5, attempts)).toEqual([
    'refine - on best',
    'rewrite - on best',
    'combine gain on best',
    'repair crash on start',
    'refine young on young',
  ]);
});

test('on a plateau nobody refines the best, and a failure is repaired only once', () => {
  const attempts = {
    a: { score: 9 },
    b: { score: 8 },
    c: { score: 7 },
    crash: { output: 'TypeError' },
    again: { output: 'TypeError', strategy: 'repair', source: 'crash' },
  };
  expect(assign(2, attempts)).toEqual(['rewrite - on start', 'rewrite - on start']);
});
