import { expect, test } from 'vitest';
import { createRandom } from '../../sim/clock/random.ts';
import { type Supporter, weighIndependent } from './independent-support.ts';

/** Tries every subset. */
function weighSlowly([first, ...rest]: readonly Supporter[]): number {
  if (first === undefined) return 0;
  const marksOf = ({ agent, owner, model, evidence }: Supporter) =>
    new Set([agent, owner, model, ...evidence].filter(Boolean));
  const independent = rest.filter(
    (supporter) => ![...marksOf(supporter)].some((mark) => marksOf(first).has(mark)),
  );
  return Math.max(weighSlowly(rest), first.weight + weighSlowly(independent));
}

test('the count is that of the best independent set, so more support never lowers it', () => {
  for (let seed = 0; seed < 160; seed++) {
    const random = createRandom(seed);
    const pick = (kind: string) => `${kind}${Math.floor(random() * 5)}`;
    const supporters: Supporter[] = [];

    for (let count = 0; count < 10; count++) {
      supporters.push({
        agent: pick('i'),
        owner: seed % 7 === 0 ? undefined : pick('o'),
        model: seed % 3 === 0 && random() < 0.7 ? pick('m') : undefined,
        evidence: seed % 4 === 0 ? [pick('e'), pick('f')] : [],
        weight: seed % 5 === 0 ? 1 + (count % 3) : 1,
      });
      expect(weighIndependent(supporters), `seed ${seed}`).toBe(weighSlowly(supporters));
    }
  }
});

test.each([
  [1, 50, 1],
  [50, 1, 1],
  [100, 30, 30],
])('%i agents on each of %i nodes count as %i', (agents, nodes, expected) => {
  const supporters = Array.from({ length: agents * nodes }, (_, at) => ({
    agent: `i${at % agents}`,
    owner: `o${Math.floor(at / agents)}`,
    model: undefined,
    evidence: [],
    weight: 1,
  }));
  expect(weighIndependent(supporters)).toBe(expected);
});
