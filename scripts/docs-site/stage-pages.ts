/** Writes the folder from which VitePress builds the site. */
import { cpSync, existsSync, mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { collectPages } from './collect-pages.ts';
import { addLanguageTabs, buildSidebar, renderLlmsText, type SidebarGroup } from './contents.ts';

export interface StagedSite {
  readonly sidebar: readonly SidebarGroup[];
  /** Whether `npm run api-docs` has written the API reference. */
  readonly hasApi: boolean;
}

/** Replaces `folder`. It throws if the manual has a dead link. */
export function stagePages(root: string, folder: string): StagedSite {
  const { pages, pictures, deadLinks } = collectPages(root);
  if (deadLinks.length > 0) throw new Error(`These links lead nowhere:\n${deadLinks.join('\n')}`);

  function write(path: string, text: string): void {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text);
  }

  rmSync(folder, { recursive: true, force: true });
  for (const { path, text } of pages) {
    write(path, addLanguageTabs(text));
    write(`public/${path}`, text);
  }
  for (const [source, path] of pictures) cpSync(join(root, source), join(folder, path));

  const contents = pages[0]!.text;
  const manual = pages.filter(({ source }) => source.startsWith('docs/'));
  write('public/llms.txt', renderLlmsText(contents));
  write('public/llms-full.txt', manual.map(({ path, text }) => `<!-- ${path} -->\n${text}`).join('\n'));

  // The pages import Vue. Mermaid is copied as it is, because bundling it would double the time of a build.
  const modules = join(root, 'scripts/docs-site/node_modules');
  symlinkSync(modules, join(folder, 'node_modules'), 'junction');
  cpSync(join(modules, '@mermaid-js/tiny/dist/mermaid.tiny.js'), join(folder, 'public/mermaid.js'));

  const hasApi = existsSync(join(root, 'api-docs/index.html'));
  if (hasApi) cpSync(join(root, 'api-docs'), join(folder, 'public/api'), { recursive: true });
  return { sidebar: buildSidebar(contents), hasApi };
}
