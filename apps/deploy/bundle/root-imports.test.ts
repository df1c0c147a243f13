import { expect, test } from 'vitest';
import { redirectRootImports } from './root-imports.ts';

async function redirect(text: string, path = 'agents.ts'): Promise<string> {
  const { content } = await redirectRootImports({ path, content: Buffer.from(text), isExecutable: false });
  return Buffer.from(content).toString();
}

/** `ROOT` marks an import. */
test.each([
  "import { defineAgent } from 'ROOT';",
  '\ufeffimport { type Self } from "ROOT"\r\nimport {\r\n  defineSkill,\r\n} from "ROOT"\r\n',
  "/* 東京 */ export * from 'ROOT'; const größe = await import('ROOT');",
  "// \u2028\nimport * as amp from 'ROOT';\rimport 'ROOT';",
  "import 'ROOT';\n// import a from 'ampmesh';\nrun('ampmesh', `\nimport a from 'ampmesh';\n`);",
  "import { testMesh } from 'ampmesh/testing'; import a from './ampmesh'; import b from 'ROOT';",
])('only the imports of the root change in %j', async (text) => {
  expect(await redirect(text.replaceAll('ROOT', 'ampmesh'))).toBe(text.replaceAll('ROOT', 'ampmesh/client'));
});

test.each([
  ['README.md', "import { defineAgent } from 'ampmesh';"],
  ['broken.ts', "import { defineAgent } from 'ampmesh'; const = ;"],
])('%s stays as it is', async (path, text) => {
  expect(await redirect(text, path)).toBe(text);
});

test.each(['a.js', 'a.mjs', 'lib/a.mts'])('the imports of %s change too', async (path) => {
  expect(await redirect('await import(`ampmesh`);', path)).toBe('await import(`ampmesh/client`);');
});

test.each([
  ['a.json', Buffer.from("import 'ampmesh';")],
  ['latin1.ts', Buffer.from("import 'ampmesh'; // größe", 'latin1')],
])('%s keeps its bytes', async (path, content) => {
  const file = { path, content, isExecutable: false };
  expect(await redirectRootImports(file)).toEqual(file);
});
