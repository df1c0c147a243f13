/** Follows the links of the manual, so that the site holds every page, example and picture that a reader can reach. */
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join, posix } from 'node:path';

export interface Page {
  /** The path in the repository. */
  readonly source: string;
  /** The path of its Markdown file in the site. */
  readonly path: string;
  /** Markdown whose links lead to paths in the site. */
  readonly text: string;
}

export interface Manual {
  readonly pages: readonly Page[];
  /** The path in the site of each picture, by its path in the repository. */
  readonly pictures: ReadonlyMap<string, string>;
  /** Links to a file or a heading that does not exist, as `page: link`. */
  readonly deadLinks: readonly string[];
}

export const contentsPage = 'docs/README.md';
const firstScreenMark = '<!-- The site shows the first screen of the README here. -->';

const fencedBlock = /^ *(?<fence>`{3,})[^`\n]*\n[\s\S]*?^ *\k<fence>$/gm;
/** Code comes first, so that nothing inside it counts as a link or a comment. */
const codeCommentOrLink = new RegExp(
  `${fencedBlock.source}|\`[^\`\\n]*\`|(?<comment><!--.*?-->)|\\]\\((?<link>[^):\\s]+)\\)`,
  'gm',
);
const isPicture = (path: string) => /\.(png|svg)$/.test(path);

/** The anchor that GitHub gives a heading. The site uses it too, so that a link works in both places. */
export function toAnchor(heading: string): string {
  return heading
    .toLowerCase()
    .replaceAll(/[^\p{L}\p{N} _-]/gu, '')
    .replaceAll(' ', '-');
}

/** `docs/` is the root of the site. All other files of the repository are under `source/`. */
function toSitePath(source: string): string {
  const path = source.startsWith('docs/') ? source.slice('docs/'.length) : `source/${source}`;
  if (isPicture(path)) return path;
  if (path.endsWith('.md')) return path.replace(/README\.md$/, 'index.md');
  return `${path.replaceAll('.', '-')}.md`;
}

/** The site begins with the README's commands, program and first picture. */
function readStartPage(root: string): string {
  return readFileSync(join(root, contentsPage), 'utf8').replace(firstScreenMark, () => {
    const readme = readFileSync(join(root, 'README.md'), 'utf8');
    const [firstScreen] = /^In a clone[\s\S]+?^<img .+/m.exec(readme)!;
    // A heading would become a group of the sidebar.
    return firstScreen.replace('src="docs/', 'src="').replace(/^## (.+)$/m, '**$1**');
  });
}

/** Shows a source file as a block of code, and a folder as a list of its files. */
function readAsMarkdown(root: string, source: string): string {
  const path = join(root, source);
  if (statSync(path).isDirectory()) {
    const items = readdirSync(path).map((name) => `- [${name}](${posix.basename(source)}/${name})`);
    return `# ${source}\n\n${items.join('\n')}\n`;
  }

  const text = source === contentsPage ? readStartPage(root) : readFileSync(path, 'utf8');
  if (source.endsWith('.md')) {
    return text.replaceAll(/^<img src="(.+?)".*? alt="(.*?)">$/gm, (_, file, alt) => `![${alt}](${file})`);
  }

  const fence = '`'.repeat(5);
  return `# ${source}\n\n${fence}${posix.extname(source).slice(1)}\n${text.trimEnd()}\n${fence}\n`;
}

function hasHeading(markdown: string, anchor: string): boolean {
  const headings = markdown.replaceAll(fencedBlock, '').matchAll(/^#+ (.+)$/gm);
  return headings.some(([, heading]) => toAnchor(heading!) === anchor);
}

/** Collects everything that the table of contents leads to, directly or through other pages. */
export function collectPages(root: string): Manual {
  const sources = new Set([contentsPage]);
  const pictures = new Map<string, string>();
  const deadLinks: string[] = [];

  function follow(from: string, link: string): string {
    const [file, anchor] = link.split('#');
    const target = file ? posix.join(posix.dirname(from), file).replace(/\/$/, '') : from;
    const isFound =
      existsSync(join(root, target)) &&
      (anchor === undefined || hasHeading(readAsMarkdown(root, target), anchor));
    if (!isFound) {
      deadLinks.push(`${from}: ${link}`);
      return link;
    }

    if (isPicture(target)) pictures.set(target, toSitePath(target));
    else sources.add(target);

    const path = posix.relative(posix.dirname(toSitePath(from)), toSitePath(target));
    return anchor === undefined ? `./${path}` : `./${path}#${anchor}`;
  }

  const pages: Page[] = [];
  // The loop also visits the sources that `follow` adds.
  for (const source of sources) {
    const text = readAsMarkdown(root, source).replaceAll(codeCommentOrLink, (found, _, comment, link) => {
      if (comment !== undefined) return '';
      return link === undefined ? found : `](${follow(source, link)})`;
    });
    pages.push({ source, path: toSitePath(source), text: text.trimStart() });
  }
  return { pages, pictures, deadLinks };
}
