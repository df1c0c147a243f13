import canonicalize from 'canonicalize';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { toCanonicalJson } from './canonical.ts';

test('the fast path writes the same text as the reference library of RFC 8785', async () => {
  const key = fc.oneof(
    fc.constantFrom('a', 'B', '', '9', '10', '__proto__', 'toJSON', '\\ud', '€', '😀', 'דּ'),
    fc.string(),
  );
  const values = [
    fc.jsonValue({ maxDepth: 0 }),
    key,
    fc.constantFrom(undefined, -0, 1e21, new Date(0), () => 1),
  ];
  await fc.assert(
    fc.property(fc.object({ key, values, maxDepth: 3 }), (value) => {
      expect(toCanonicalJson(value)).toBe(canonicalize(value));
    }),
    { seed: 1, numRuns: 1_000 },
  );
});

test('a value without a canonical form is refused', () => {
  const cycle: unknown[] = [];
  cycle.push(cycle, cycle);
  for (const value of [[Number.NaN], { a: Infinity }, { a: '\ud800' }, { '\udfff': 1 }, cycle, undefined]) {
    expect(() => toCanonicalJson(value)).toThrow();
  }
});
