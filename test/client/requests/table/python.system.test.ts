/** Plays the table of requests with Python agents. `ROW` selects rows by a regular expression. */
import { join } from 'node:path';
import { playRowsInPython } from '../../../python/play-rows.ts';
import { isGate } from '../../../tiers.ts';
import { rows } from './rows.ts';
import { skills } from './steps.ts';

/** Each row starts a simulator, so the gate has one for each mechanism. */
const inGate =
  /eleven paths|same key and idempotency key|each tool behind|without its scope, a call|does not fit is asked|names its parent/;

playRowsInPython(
  join(import.meta.dirname, 'player.py'),
  rows.filter(({ name }) => !isGate || inGate.test(name)),
  (chosen) => ({ skills, rows: chosen }),
);
