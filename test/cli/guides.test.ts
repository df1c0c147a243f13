import { existsSync, readdirSync } from 'node:fs';
import { expect, test } from 'vitest';
import { fromRoot } from '../harness/integration-mesh.ts';
import { guides, readGuide, testedElsewhere } from './guides.ts';

test('every guide that prints a command has a test that runs it', () => {
  const tested = Object.keys({ ...guides, ...testedElsewhere });
  const pages = readdirSync(fromRoot('docs'))
    .filter((name) => name.endsWith('.md'))
    .map((name) => name.replace(/\.md$/, ''));
  const withCommands = [...new Set([...pages, ...tested])].filter((name) =>
    /^ *```(sh|bash|shell|console)$/m.test(readGuide(name)),
  );
  expect(withCommands.sort()).toEqual(tested.sort());
  expect(Object.values(testedElsewhere).filter((path) => !existsSync(fromRoot(path)))).toEqual([]);
});
