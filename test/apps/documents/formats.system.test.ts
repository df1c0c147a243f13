/** One article as LibreOffice saves it, searched with the real embedding model, also from the web UI. */
import { execFileSync, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import iconv from 'iconv-lite';
import { beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { type Agent, searchDocuments } from '../../../client.ts';
import { useIntegrationMesh } from '../../harness/integration-mesh.ts';
import { reportMissing } from '../../tiers.ts';
import { hasChromium, inspectView, launchBrowser, watchFaults } from '../../web/browser.ts';
import { linkOf } from '../../web/scene.ts';
import { startOwner, writeFiles } from './owners.ts';

const hasOffice = spawnSync('soffice', ['--version']).status === 0;
if (!hasOffice) reportMissing('documents saved by LibreOffice: install libreoffice-writer');
const { mesh, atEnd } = useIntegrationMesh();
const padding =
  'The committee reviewed this section at its spring meeting and left the wording unchanged. '.repeat(4);
const pages = [
  {
    heading: 'Catering',
    fact: 'The Café Müller delivers crêpes for 12 € a tray.',
    question: 'What does a tray of crêpes cost?',
  },
  {
    heading: 'Parking',
    fact: 'Visitors leave their cars behind the <img> warehouse.',
    question: 'Where can guests park a vehicle?',
  },
  { heading: 'Keys', fact: 'Señor Núñez keeps the spare keys.', question: 'Who has the spare keys?' },
];
const formats = ['pdf', 'docx', 'odt', 'html'];
let asker: Agent;
let warnings: readonly string[];

describe.skipIf(!hasOffice)('an article saved in five formats', () => {
  beforeAll(async () => {
    const body = pages.map(
      ({ heading, fact }, at) =>
        `<h1 style="page-break-before: ${at === 0 ? 'auto' : 'always'}">${heading}</h1><p>${fact.replace('<', '&lt;')} ${padding}</p>`,
    );
    const source = writeFiles(join(mesh.folder, 'source'), {
      'article.html': `<meta charset="utf-8">${body.join('')}`,
    });
    const text = pages.map(({ heading, fact }) => `${heading}\r\n${fact} ${padding}\r\n`).join('');
    const folder = writeFiles(join(mesh.folder, 'saved'), {
      'article.txt': iconv.encode(text, 'windows-1252'),
    });
    const convert = (format: string, to: string) =>
      execFileSync('soffice', [
        `-env:UserInstallation=${pathToFileURL(join(mesh.folder, 'office'))}`,
        ...['--headless', '--infilter=HTML (StarWriter)', '--convert-to', format, '--outdir', to],
        join(source, 'article.html'),
      ]);
    for (const format of formats) convert(format, folder);
    const password = {
      EncryptFile: { type: 'boolean', value: 'true' },
      DocumentOpenPassword: { type: 'string', value: 'x' },
    };
    convert(`pdf:writer_pdf_Export:${JSON.stringify(password)}`, join(folder, 'locked'));

    vi.stubEnv('AMPMESH_EMBEDDER', 'auto');
    asker = await mesh.attach(await mesh.start({ embedder: 'auto' }), 'asker');
    const owner = await startOwner(await mesh.attach(0, 'office'), join(mesh.folder, 'owner'), { folder });
    atEnd(owner.stop);
    ({ warnings } = owner);
  }, 300_000);

  test.for(pages.map((page, at) => ({ ...page, page: at + 1 })))(
    '$question',
    async ({ question, fact, heading, page }) => {
      const { passages } = await searchDocuments(asker, question, { limit: 5 });
      // All formats give the same words, so they count as one result.
      expect(passages[0]!.text).toContain(fact);
      const found = Object.fromEntries(
        [passages[0]!, ...passages[0]!.copies!].map((copy) => [copy.file.split('.')[1], copy]),
      );
      expect(found).toMatchObject({
        pdf: { page },
        docx: { heading, page },
        odt: { heading },
        html: { heading },
        txt: { line: 2 * page - 1 },
      });
      expect([page, undefined]).toContain(found.odt!.page);
    },
  );

  test('the encrypted copy is named', () => {
    expect(warnings).toEqual([expect.stringMatching(/^locked\/article.pdf is encrypted/)]);
  });

  test.skipIf(!hasChromium)(
    'the web UI shows passages as text, and the files that mention a name',
    async () => {
      const browser = await launchBrowser();
      onTestFinished(() => browser.close());
      const page = await browser.newPage();
      const faults = watchFaults(page, mesh.nodes[0]!.httpUrl);
      await page.goto(await linkOf(mesh.nodes[0]!));
      await page.getByRole('link', { name: 'Explore' }).click();
      await page.goto(`${page.url()}&tab=everywhere`);
      await page.getByRole('searchbox').fill(pages[1]!.question);
      await page.keyboard.press('Enter');
      expect(
        await page.getByRole('listitem').filter({ hasText: 'article.pdf, page 2' }).textContent(),
      ).toContain(pages[1]!.fact);
      await page.getByRole('textbox', { name: 'A name' }).fill('núñez');
      await page.getByRole('button', { name: 'Show links' }).click();
      expect(await page.getByRole('row').filter({ hasText: 'Señor Núñez' }).first().textContent()).toContain(
        'article.pdf',
      );
      expect([...(await inspectView(page, 'search')), ...faults]).toEqual([]);
    },
  );
});
