/** The times, limits and further fields of a belief. `belief-cases.json` has the ordinary cases. */
import { expect, test } from 'vitest';
import { countVoices, GraphView } from '../../../crdt/graph/index.ts';
import type { EntryChange } from '../../../crdt/index.ts';
import { standInDid } from '../../../sim/discovery/stand-ins.ts';
import { partial } from '../../harness/partial.ts';

function write(agent: number, at: number, key: string, value: object): EntryChange {
  return partial({ author: standInDid(agent), key, value, mark: { epoch: 'e', seq: at, at, members: '' } });
}

function claim(agent: number, at: number, value: string, fields: object = {}): EntryChange {
  return write(agent, at, 'e/c', {
    type: 'fact',
    text: value,
    subject: 'db',
    predicate: 'state',
    value,
    ...fields,
  });
}

function attest(agent: number, at: number, stance: string, claimant: number): EntryChange {
  const target = `${standInDid(claimant)}/c`;
  return write(agent, at, `a/${target}`, { target, stance });
}

function believe(...changes: EntryChange[]) {
  const view = new GraphView();
  view.apply(changes);
  return countVoices(view, 'db', 'state')!;
}

test.for([
  [60_000, 'fact'],
  [60_001, 'contested'],
] as const)('a rival %i ms after the last support leaves the status %s', ([laterMs, status]) => {
  const belief = believe(
    claim(1, 10, 'up'),
    claim(2, 20, 'up'),
    attest(3, 30, 'support', 1),
    claim(4, 30 + laterMs, 'down'),
  );

  expect(belief).toMatchObject({ value: 'up', status, since: 10, at: 30, claim: { author: standInDid(2) } });
});

test('the opponents hold another value, or dispute this one', () => {
  const claims = [claim(1, 10, 'up'), claim(2, 20, 'up'), claim(3, 30, 'down')];
  const belief = believe(...claims, attest(4, 40, 'dispute', 1), attest(5, 50, 'dispute', 3));

  expect(belief).toMatchObject({ value: 'up', against: 2, opponents: [standInDid(3), standInDid(4)] });
  expect(belief.ends).toEqual({ endedMs: 0, lastValue: 'down', lastMs: 30, otherMs: 20 });
});

test.for([
  [9, 1],
  [10, 0],
  [99, 0],
  ['10', 1],
] as const)('a report that ends the claims up to %j keeps itself and %i rivals', ([untilMs, against]) => {
  const report = claim(2, 20, 'down', { endsClaims: { untilMs, earlierMs: 0 } });

  expect(believe(claim(1, 10, 'up'), report)).toMatchObject({ value: 'down', against });
});

test('a belief lists 100 rivals, and counts the voices of all', () => {
  const belief = believe(...Array.from({ length: 103 }, (_, at) => claim(at, at + 1, `v${at}`)));

  expect(belief.rivals).toHaveLength(100);
  expect(belief.against).toBe(102);
});
