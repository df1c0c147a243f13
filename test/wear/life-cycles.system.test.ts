/** A small size of `life-cycles.long.test.ts`. It compares everything but the heap's size. */
import { test } from 'vitest';
import { ofAgents, ofNodes, withSignals } from './cycles.ts';
import { playCycles } from './play-cycles.ts';

test('after 4N life cycles and their expiry, each process holds what it held after N', () =>
  playCycles({ cycles: { ...ofAgents, ...withSignals, ...ofNodes }, language: 'typescript', share: 0.15 }));
