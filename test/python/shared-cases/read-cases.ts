/** The tables of this folder. `python/tests/test_shared_cases.py` replays the same. */
import { readFileSync } from 'node:fs';

export function readCases<Cases>(name: string): Cases {
  return JSON.parse(
    readFileSync(new URL(`../../../python/tests/shared_cases/${name}.json`, import.meta.url), 'utf8'),
  );
}
