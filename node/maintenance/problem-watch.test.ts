import { tmpdir } from 'node:os';
import { Registry } from 'prom-client';
import { expect, test } from 'vitest';
import type { Problem } from '../adapters/peers/index.ts';
import { type ProblemWatchComponents, watchProblems } from './problem-watch.ts';

test('a note that becomes a fault is logged again, once', () => {
  const note: Problem = { kind: 'keepers', level: 'note', what: 'One is away.', todo: 'Start it.' };
  const fault: Problem = { ...note, level: 'fault', what: 'The quorum is lost.' };
  const logged: { problem?: string; isFault?: boolean }[] = [];
  let problems = [note];
  let check = (): void => undefined;
  const components = {
    clock: { nowMs: () => 0, setTimer: (_: number, next: () => void) => (check = next) },
    links: { problems: () => problems },
    events: { note: (event: object) => logged.push(event) },
    registry: new Registry(),
    isRemoved: () => false,
  };
  watchProblems(components as unknown as ProblemWatchComponents, tmpdir());
  for (problems of [[note], [note], [fault], [note, fault], [note, fault]]) check();
  const ofKeepers = logged.filter(({ problem }) => problem === 'keepers');
  expect(ofKeepers.map(({ isFault }) => isFault)).toEqual([false, true]);
});
