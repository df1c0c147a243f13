/** What the manual shows is promised, so it must show everything that a program can import. */
import { globSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';

const pages = globSync(['README.md', 'docs/**/*.md', 'examples/**/*.{md,ts,py}'], {
  exclude: ['**/node_modules'],
});
const words = new Set(pages.flatMap((page) => readFileSync(page, 'utf8').match(/\w+/g) ?? []));
const { exports } = JSON.parse(readFileSync('package.json', 'utf8')) as { exports: Record<string, string> };

test.for(Object.values(exports).filter((file) => file.endsWith('.ts')))(
  'the manual or an example names each value of %s',
  async (file) => {
    const names = Object.keys(await import(`../../${file}`));
    expect(names.filter((name) => !words.has(name))).toEqual([]);
  },
);

test('the manual or an example names each export of the Python package', () => {
  const [, list] = /__all__ = \[(.*?)\]/s.exec(readFileSync('python/ampmesh/__init__.py', 'utf8'))!;
  expect(list!.match(/\w+/g)!.filter((name) => !words.has(name))).toEqual([]);
});
