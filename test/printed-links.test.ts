/** Help, errors, templates and manifests name pages of the manual. `tidy.test.ts` checks the links between pages. */
import { existsSync, globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';

const root = join(import.meta.dirname, '..');
const shipped = [
  '{analysis,apps,cli,client,crdt,discovery,examples,extras,node,protocol,scripts,server,sim,testing,web}/**/*.{ts,tsx,js,py,json,yaml,html}',
  'python/ampmesh/**/*.py',
  'deploy/**/{*.*,Containerfile}',
];
/** `docs/PAGE.md`, `docs/PAGE.md#anchor` or `"Heading" in docs/PAGE.md`, but not the end of another project's URL. */
const printedLink =
  /(?:"(?<heading>[^"\\\n]+)\\?" in )?(?<!\w\/)(?<page>docs\/[\w/-]+\.md)(?:#(?<anchor>[\w-]+))?/g;

const read = (path: string) => readFileSync(join(root, path), 'utf8');

function toAnchor(heading: string): string {
  return heading
    .toLowerCase()
    .replaceAll(/[^\p{L}\p{N} _-]/gu, '')
    .replaceAll(' ', '-');
}

function exists(page: string, section: string | undefined): boolean {
  if (!existsSync(join(root, page))) return false;
  if (section === undefined) return true;

  const headings = read(page).matchAll(/^#+ (.+)$/gm);
  return headings.some(([, heading]) => toAnchor(heading!) === toAnchor(section));
}

test('every page and section that the product names exists', () => {
  const exclude = (path: string) => path.endsWith('node_modules');
  const links = globSync(shipped, { cwd: root, exclude })
    .filter((file) => !file.endsWith('.test.ts'))
    .flatMap((file) =>
      [...read(file).matchAll(printedLink)].map(({ groups }) => ({
        file,
        page: groups!.page!,
        section: groups!.heading ?? groups!.anchor,
      })),
    );

  expect(links.map(({ section }) => section)).toContain('Lost quorum');
  expect(links.filter(({ page, section }) => !exists(page, section))).toEqual([]);
});

test('the table of contents lists every page', () => {
  const contents = read('docs/README.md');
  const pages = globSync('**/*.md', { cwd: join(root, 'docs') }).map((page) => page.replaceAll('\\', '/'));

  expect(pages.filter((page) => !contents.includes(`](${page})`))).toEqual(['README.md']);
});
