/** Plays the table of events in nested work with Python agents. `ROW` selects rows by a regular expression. */
import { join } from 'node:path';
import { playRowsInPython } from '../../../python/play-rows.ts';
import { rows } from './rows.ts';

playRowsInPython(join(import.meta.dirname, 'player.py'), rows);
