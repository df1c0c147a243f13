/** Runs the samples of the client's reference and README that `examples/ways.ts` holds, and checks their results. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import * as ways from '../../../examples/ways.ts';
import { expectResultsOfWays } from './play-ways.ts';

function readSections(path: string, from: string, until: string): string {
  const page = readFileSync(new URL(`../../../${path}`, import.meta.url), 'utf8');
  return page.slice(page.indexOf(`\n## ${from}\n`), page.indexOf(`\n## ${until}\n`));
}

test('every sample of a way to get work done is a function of ways.ts', () => {
  const part =
    readSections('docs/reference/client.md', 'Choose a function', 'Queues') +
    readSections('client/README.md', 'Tasks without skills', 'Add a method of agents');
  const shown = [...part.matchAll(/^```ts\n(?:export (?:async )?function (\w+))?/gm)].map(([, name]) => name);
  expect(shown.sort()).toEqual(Object.keys(ways).sort());
});

test.each([1, 3])('the samples give their results on %i nodes', (nodes) => expectResultsOfWays(ways, nodes));
