import { test } from 'vitest';
import { runThroughKills } from './run-through-kills.ts';

test('through kills, each input is in the folder once, within one budget, and the bill equals the log of the provider', async () => {
  await runThroughKills({ skill: 'ponder', count: 1_200, shardSize: 60, concurrency: 8 });
}, 600_000);
