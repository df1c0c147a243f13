/** `blocks.ts` has the rules for blocks that are no whole programs. Add a name that such a block needs to its prelude. */
import { expect, test } from 'vitest';
import { fromRoot } from '../../harness/integration-mesh.ts';
import { readPages } from '../last-manual/manual.ts';
import { checkPython } from './check-python.ts';
import { checkTypeScript } from './check-typescript.ts';

const pages = readPages(fromRoot('.'));

/** Returns a page with one block in every fourth line. Each is wrong, so a checker that sees nothing fails the test. */
function writeWrongPage(language: string, blocks: readonly string[]) {
  const text = blocks.map((code) => `\`\`\`${language}\n${code}\n\`\`\`\n\n`).join('');
  return {
    page: { file: 'wrong.md', text },
    places: new Set(blocks.map((_, at) => `wrong.md:${2 + 4 * at}`)),
  };
}

function expectOnlyErrorsAt(places: ReadonlySet<string>, errors: readonly string[]): void {
  expect(errors.filter((error) => !error.startsWith('wrong.md'))).toEqual([]);
  expect(new Set(errors.map((error) => error.split(' ')[0]))).toEqual(places);
}

test('each TypeScript block of the manual has the right types', () => {
  const { page, places } = writeWrongPage('ts', [
    'await self.mapAll(classify, tickets);',
    'await self.call(classify, trip, { timeout: 5 });',
    "import { ask } from 'ampmesh';",
    "import { defineAgent } from 'ampmesh'; defineSkill({ name: 'a', description: 'b' });",
    'onBid: ({ price }) => price,',
    'await self.log(;',
  ]);
  const { blockCount, errors } = checkTypeScript([...pages, page]);

  expectOnlyErrorsAt(places, errors);
  expect(blockCount).toBeGreaterThan(80);
});

test('each Python block of the manual has the right types', async () => {
  const { page, places } = writeWrongPage('python', [
    'await agent.map_all(classify, tickets)',
    'await agent.call(classify, trip, timeout_ms=5)',
    'from ampmesh.tests import read_trace',
    'from ampmesh import Agent; Skill("a", "b")',
    'checks=lambda result: True,',
  ]);
  const { blockCount, errors } = await checkPython([...pages, page]);

  expectOnlyErrorsAt(places, errors);
  expect(blockCount).toBeGreaterThan(60);
});
