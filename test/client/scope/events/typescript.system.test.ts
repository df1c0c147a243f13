/** Plays the table of events in nested work with TypeScript agents. */
import { test } from 'vitest';
import { playRow } from './player.ts';
import { rows } from './rows.ts';

test.each(rows.map((row) => [row.name, row] as const))('%s', async (_, row) => {
  row.check(await playRow(row));
});
