/** Runs the samples of `docs/reference/client.md` that `examples/ways.ts` holds, and checks their results. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import * as ways from '../../../examples/ways.ts';
import { expectResultsOfWays } from './play-ways.ts';

test('every sample of a way to get work done is a function of ways.ts', () => {
  const page = readFileSync(new URL('../../../docs/reference/client.md', import.meta.url), 'utf8');
  const part = page.slice(page.indexOf('\n## Choose a function\n'), page.indexOf('\n## Queues\n'));
  const shown = [...part.matchAll(/^```ts\n(?:export (?:async )?function (\w+))?/gm)].map(([, name]) => name);
  expect(shown.sort()).toEqual(Object.keys(ways).sort());
});

test.each([1, 3])('the samples give their results on %i nodes', (nodes) => expectResultsOfWays(ways, nodes));
