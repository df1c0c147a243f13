import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { fromRoot } from '../integrations/integration-mesh.ts';
import { guides, testedElsewhere } from './guides.ts';

test('every guide that prints a command has a test that runs it', () => {
  const withCommands = readdirSync(fromRoot('docs'))
    .filter((name) => name.endsWith('.md'))
    .filter((name) => /^ *```(sh|bash|shell|console)$/m.test(readFileSync(fromRoot(`docs/${name}`), 'utf8')))
    .map((name) => name.replace(/\.md$/, ''));
  expect(withCommands.sort()).toEqual(Object.keys({ ...guides, ...testedElsewhere }).sort());
  expect(Object.values(testedElsewhere).filter((path) => !existsSync(fromRoot(path)))).toEqual([]);
});
