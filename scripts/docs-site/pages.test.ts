import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { collectPages } from './collect-pages.ts';
import { addLanguageTabs, buildSidebar, renderLlmsText } from './contents.ts';

function collect(files: Readonly<Record<string, string>>) {
  const root = mkdtempSync(join(tmpdir(), 'manual-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  }
  return collectPages(root);
}

test('files outside the manual become pages, and links follow them', () => {
  const { pages, pictures, deadLinks } = collect({
    'docs/README.md': '[a](../examples/README.md#one-two) ![b](b.png)',
    'docs/b.png': '',
    'examples/README.md': '# One, two\n[c](c.ts) [back](../docs/README.md)',
    'examples/c.ts': 'list[0](call);',
  });

  expect(deadLinks).toEqual([]);
  expect([...pictures]).toEqual([['docs/b.png', 'b.png']]);
  expect(pages.map(({ path, text }) => [path, text])).toEqual([
    ['index.md', '[a](./source/examples/index.md#one-two) ![b](./b.png)'],
    ['source/examples/index.md', '# One, two\n[c](./c-ts.md) [back](./../../index.md)'],
    ['source/examples/c-ts.md', '# examples/c.ts\n\n`````ts\nlist[0](call);\n`````\n'],
  ]);
});

test('a missing page, picture or heading is a dead link, but nothing inside code is', () => {
  const { deadLinks } = collect({
    'docs/README.md': '[a](a.md) ![b](b.png) [c](#comment) `[d](d.md)`\n```sh\n# comment\n[e](e.md)\n```\n',
  });
  expect(deadLinks).toEqual(['a.md', 'b.png', '#comment'].map((link) => `docs/README.md: ${link}`));
});

test('only a TypeScript block that a Python block follows gets tabs', () => {
  const alone = '```ts\na\n```\n\nText\n\n';
  expect(addLanguageTabs(`${alone}\`\`\`ts\nb\n\`\`\`\n\n\`\`\`python\nc\n\`\`\``)).toBe(
    `${alone}::: code-group\n\n\`\`\`ts [TypeScript]\nb\n\`\`\`\n\n\`\`\`python [Python]\nc\n\`\`\`\n\n:::`,
  );
});

test('blocks with labels become one group of tabs', () => {
  const blocks = ['ts [One]', 'python [Two]', 'python [Three]']
    .map((head) => `\`\`\`${head}\na\n\`\`\`\n\n`)
    .join('');
  expect(addLanguageTabs(`${blocks}Text`)).toBe(`::: code-group\n\n${blocks}:::\n\nText`);
});

test('the sidebar and llms.txt list every page of the manual', () => {
  const { pages } = collectPages(join(import.meta.dirname, '../..'));
  const [contents, ...others] = pages.filter(({ source }) => source.startsWith('docs/'));
  const links = buildSidebar(contents!.text).flatMap(({ items }) => items.map(({ link }) => link));
  const llmsText = renderLlmsText(contents!.text);

  expect(others.length).toBeGreaterThan(50);
  expect(others.map(({ path }) => `/${path}`).filter((link) => !links.includes(link))).toEqual([]);
  expect(links.filter((link) => !llmsText.includes(`](.${link})`))).toEqual([]);
});

test("the start page has the README's picture, program and commands before its contents", () => {
  const { pages } = collectPages(join(import.meta.dirname, '../..'));
  const [firstScreen] = pages[0]!.text.split('\n## ');

  for (const part of ['](./bids-and-vote.png)', 'npm ci && npm start', 'self.formCoalition', 'agent dev']) {
    expect(firstScreen).toContain(part);
  }
});
