/** A small size of `life-cycles.long.test.ts`. It compares everything but the heap's size. */
import { test } from 'vitest';
import { ofAgents, ofNodes, withSignals } from './cycles.ts';
import { playCycles } from './play-cycles.ts';

/** Most of it is waiting, and busy cores can make that last for five minutes. */
const timeout = 600_000;

test('after 4N life cycles and their expiry, each process holds what it held after N', { timeout }, () =>
  playCycles({ cycles: { ...ofAgents, ...withSignals, ...ofNodes }, language: 'typescript', share: 0.15 }),
);
