/** What a later attempt gets of a framework's model calls, of equal steps and of an error. */
import { beforeEach, expect, test, vi } from 'vitest';
import { apis, askWithTool, script } from '../tracing/ask-sdks.ts';
import { testMesh } from './disk.ts';
import { openShop, type Scene } from './shop.ts';

beforeEach(() => void vi.spyOn(console, 'warn').mockClear().mockReturnValue());

/** Returns what each attempt has got, and the prompts of the LLM. */
async function playTwice(scene: Scene) {
  const results: unknown[] = [];
  const llm = vi.fn(script);
  await testMesh({ nodes: 1, llm }, async (mesh) => {
    const shop = await openShop(mesh, async (self, ...rest) => {
      results.push(await scene(self, ...rest));
      await self.approval('Anybody?', { timeoutMs: 6_000 });
    });
    await shop.call();
  });
  return { results, callCount: llm.mock.calls.length };
}

test.each(apis)('the replies of the $api API are replayed (streamed: $isStreamed)', async (api) => {
  expect(await playTwice((self) => askWithTool(self, api, 'Rome?'))).toEqual({
    results: ['It is dry in Rome.', 'It is dry in Rome.'],
    callCount: 2,
  });
});

test('an error keeps its stack', async () => {
  function load(): never {
    throw new Error('down');
  }
  const { results } = await playTwice((self) => self.step('load', load).catch((error: Error) => error.stack));
  expect(results).toEqual([expect.stringContaining('at load'), results[0]]);
});

test.each<[string, number, Scene]>([
  ['overlap', 1, (_, act) => Promise.all([act('book'), act('book')])],
  ['overlap with inputs', 0, (_, act) => Promise.all([1, 2].map((input) => act('book', { input })))],
  ['follow each other', 0, (_, act) => act('book').then(() => act('book'))],
])('steps of one name that %s cause %i warnings', async (_, count, scene) => {
  await playTwice(scene);
  const warnings = vi.mocked(console.warn).mock.calls.filter(([text]) => /swap their results/.test(text));
  expect(warnings).toHaveLength(count);
});
