import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { CompactMap, LongCompactMap } from './compact-map.ts';

const key = fc.constantFrom(...'abcdefghijklmnop');
const step = fc.oneof(
  fc.record({ type: fc.constant('set' as const), key, value: fc.integer() }),
  fc.record({ type: fc.constant('delete' as const), key }),
  fc.record({ type: fc.constant('clear' as const) }),
);
type Step = typeof step extends fc.Arbitrary<infer One> ? One : never;

function apply(map: Map<string, number> | CompactMap<string, number>, step: Step): unknown {
  if (step.type === 'clear') return map.clear();
  return step.type === 'delete' ? map.delete(step.key) : map.set(step.key, step.value) === map;
}

describe('CompactMap', () => {
  it('behaves like a Map under any operations', async () => {
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 60 }), (history) => {
        const map = new Map<string, number>();
        const compact = new CompactMap<string, number>();
        for (const operation of history) {
          expect(apply(compact, operation)).toEqual(apply(map, operation));
          expect([...compact]).toEqual([...map]);
          expect([...compact.keys()]).toEqual([...map.keys()]);
          expect([...compact.values()]).toEqual([...map.values()]);
          expect([compact.size, compact.get('c'), compact.has('c')]).toEqual([
            map.size,
            map.get('c'),
            map.has('c'),
          ]);
        }
      }),
      { seed: 1, numRuns: 300 },
    );
  });

  it('iterates like a Map while it is modified', async () => {
    const entries = fc.uniqueArray(fc.tuple(key, fc.integer()), {
      selector: ([name]) => name,
      maxLength: 12,
    });
    // A key that is deleted and re-added is visited again, in a Map too, so such an iteration would never end.
    const changes = fc.array(
      fc.record({ atStep: fc.nat(14), added: fc.constantFrom(...'qrstuvw'), removed: key }),
    );
    await fc.assert(
      fc.property(entries, changes, (start, history) => {
        const walk = (map: Map<string, number> | CompactMap<string, number>) => {
          const seen: [string, number][] = [];
          for (const pair of map) {
            for (const { atStep, added, removed } of history) {
              if (atStep !== seen.length) continue;
              map.delete(removed);
              map.set(added, atStep);
            }
            seen.push(pair);
          }
          return [seen, [...map]];
        };
        expect(walk(new CompactMap(start))).toEqual(walk(new Map(start)));
      }),
      { seed: 2, numRuns: 500 },
    );
  });

  it('takes NaN and undefined as keys, as a map does', () => {
    const map = new CompactMap<unknown, string>([
      [Number.NaN, 'not a number'],
      [undefined, 'nothing'],
    ]);
    expect([map.get(Number.NaN), map.get(undefined), map.size]).toEqual(['not a number', 'nothing', 2]);
    expect(map.delete(Number.NaN)).toBe(true);
    expect(map.has(Number.NaN)).toBe(false);
  });

  it('holds hundreds of entries, and loses none when the list becomes a Map', () => {
    const map = new Map<number, number>();
    const long = new LongCompactMap<number, number>();
    for (let i = 0; i < 300; i++) {
      for (const target of [map, long]) {
        target.set(i, -i);
        if (i % 7 === 0) target.delete(i / 7);
      }
      expect([...long]).toEqual([...map]);
    }
    expect([long.size, long.get(299), long.get(0)]).toEqual([map.size, -299, undefined]);
  });
});
