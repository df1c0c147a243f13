/** The documentation site. Its pages are plain Markdown that also reads well in the repository. */
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { defineConfig } from 'vitepress';
import { toAnchor } from '../collect-pages.ts';
import { stagePages } from '../stage-pages.ts';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const pagesFolder = join(root, '.scratch/docs-site');
const { sidebar, hasApi } = stagePages(root, pagesFolder);

/** Vue would evaluate a workflow's placeholders, such as `{{version}}`. */
function keepBraces(markdown) {
  for (const name of ['text', 'code_inline']) {
    const render = markdown.renderer.rules[name];
    markdown.renderer.rules[name] = (...given) => render(...given).replaceAll('{{', '&#123;&#123;');
  }
}

function drawDiagrams(markdown) {
  const render = markdown.renderer.rules.fence;
  markdown.renderer.rules.fence = (tokens, at, ...rest) =>
    tokens[at].info === 'mermaid'
      ? `<MermaidDiagram code="${encodeURIComponent(tokens[at].content)}" />`
      : render(tokens, at, ...rest);
}

/** The changelog and the source files would crowd the manual out of the results. */
function renderForSearch(text, page, markdown) {
  if (page.relativePath.startsWith('source/')) return '';

  // The index needs no colours, and highlighting is slow.
  return markdown.render(text.replaceAll(/^```\w+/gm, '```text'), page);
}

export default defineConfig({
  title: 'ampmesh',
  description: 'A peer-to-peer mesh of AI agents',
  head: [['link', { rel: 'icon', href: 'data:,' }]],
  base: process.env.DOCS_BASE ?? '/',
  srcDir: pagesFolder,
  srcExclude: ['public/**'],
  outDir: join(root, 'docs-site'),
  cacheDir: join(pagesFolder, '.cache'),
  metaChunk: true,
  markdown: {
    html: false,
    linkify: false,
    languageAlias: { gitignore: 'ini' },
    attrs: { disable: true },
    anchor: { slugify: toAnchor },
    config: (markdown) => markdown.use(keepBraces).use(drawDiagrams),
  },
  vite: { build: { chunkSizeWarningLimit: 4_000, reportCompressedSize: false } },
  themeConfig: {
    nav: [
      { text: 'Tutorial', link: '/tutorial' },
      { text: 'Guides', link: '/write-agents' },
      { text: 'Reference', link: '/reference/agent-api' },
      // `target` makes the browser load these, because they are no pages of VitePress.
      ...(hasApi ? [{ text: 'TypeScript API', link: '/api/index.html', target: '_self' }] : []),
      { text: 'Python API', link: '/reference/python' },
      { text: 'llms.txt', link: '/llms.txt', target: '_self' },
    ],
    sidebar,
    outline: [2, 3],
    search: {
      provider: 'local',
      options: {
        detailedView: true,
        _render: renderForSearch,
        // A term of one letter would be highlighted within every word.
        miniSearch: { options: { processTerm: (term) => term.length > 1 && term.toLowerCase() } },
      },
    },
  },
});
