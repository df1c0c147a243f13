/** Files as LibreOffice saves them, and scans through Tesseract. */
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { afterAll, describe, expect, test } from 'vitest';
import { extractDocument } from '../../../apps/documents/host/extract/extract-document.ts';
import { reportMissing } from '../../tiers.ts';
import {
  agreementLines,
  drawPdf,
  drawText,
  wordParagraph,
  writeAgreement,
  writeDocx,
  writeZip,
} from './sample-files.ts';

const hasPrograms = ['loimpress', 'tesseract', 'pdftoppm'].every(
  (program) => spawnSync('which', [program]).status === 0,
);
if (!hasPrograms) {
  reportMissing('other formats and OCR: install libreoffice-impress, tesseract-ocr and poppler-utils');
}
const folder = mkdtempSync(join(tmpdir(), 'ampmesh-formats-'));
afterAll(() => rmSync(folder, { recursive: true }));

function saveAs(name: string, content: string | Buffer, format: string): Buffer {
  writeFileSync(join(folder, name), content);
  const profile = `-env:UserInstallation=${pathToFileURL(join(folder, 'profile'))}`;
  execFileSync('soffice', [
    profile,
    '--headless',
    '--convert-to',
    format,
    '--outdir',
    folder,
    join(folder, name),
  ]);
  return readFileSync(join(folder, name.replace(/\w+$/, format)));
}

const read = (name: string, content: Buffer) => extractDocument(name, content, { skipsHidden: true });
const textOf = async (name: string, content: Buffer) =>
  (await read(name, content)).excerpts.map(({ text }) => text).join('\n');

describe.skipIf(!hasPrograms)('other programs', () => {
  test.each(['doc', 'rtf', 'odt', 'pdf'])(
    'an agreement that is saved as %s keeps its values',
    async (format) => {
      const text = await textOf(`a.${format}`, saveAs('a.docx', writeAgreement(), format));
      for (const line of agreementLines) expect(text.replaceAll(/ ?\t/g, ' ')).toContain(line);
      expect(text).not.toContain('secret');
    },
  );

  test.each(['ppt', 'pptx', 'odp'])(
    'slides that are saved as %s keep their numbers, tables and notes',
    async (format) => {
      const names = {
        office: 'office',
        style: 'style',
        text: 'text',
        table: 'table',
        draw: 'drawing',
        presentation: 'presentation',
        svg: 'svg-compatible',
      };
      const namespaces = Object.entries(names).map(
        ([prefix, name]) => `xmlns:${prefix}="urn:oasis:names:tc:opendocument:xmlns:${name}:1.0"`,
      );
      const frame = (content: string, more = '') =>
        `<draw:frame svg:width="20cm" svg:height="5cm" ${more}>${content}</draw:frame>`;
      const box = (text: string, more = '') =>
        frame(`<draw:text-box><text:p>${text}</text:p></draw:text-box>`, more);
      const row = (...cells: string[]) =>
        `<table:table-row>${cells.map((cell) => `<table:table-cell><text:p>${cell}</text:p></table:table-cell>`).join('')}</table:table-row>`;
      const slides = `<office:document ${namespaces.join(' ')} office:mimetype="application/vnd.oasis.opendocument.presentation"><office:automatic-styles>
      <style:style style:name="h" style:family="drawing-page"><style:drawing-page-properties presentation:visibility="hidden"/></style:style>
      <style:style style:name="up" style:family="text"><style:text-properties style:text-position="super 58%"/></style:style>
      </office:automatic-styles><office:body><office:presentation><draw:page draw:style-name="h">${box('secret')}</draw:page>
      <draw:page>${box('10<text:span text:style-name="up">3</text:span> litres')}<presentation:notes>${box('Speak slowly.', 'presentation:class="notes"')}</presentation:notes></draw:page>
      <draw:page>${frame(`<table:table><table:table-column/><table:table-column/>${row('Monday', 'Tuesday')}${row('', 'Delphine')}</table:table>`)}</draw:page>
      </office:presentation></office:body></office:document>`;
      const { excerpts } = await read(
        `a.${format}`,
        saveAs('a.fodp', `<?xml version="1.0"?>${slides}`, format),
      );
      expect(excerpts).toMatchObject([
        { page: 2, text: '10³ litres\nSpeaker notes: Speak slowly.' },
        { page: 3, text: 'Monday | Tuesday\n | Delphine' },
      ]);
    },
  );

  test.each(['يدفع المستأجر مبلغ 250 دينار خلال الأسبوع الأول', 'השוכר משלם 250 שקלים בכל חודש'])(
    'a PDF keeps the words of %s apart and in order',
    async (sentence) => {
      expect(
        await textOf('a.pdf', saveAs('b.docx', writeDocx(wordParagraph(sentence, '<w:bidi/>')), 'pdf')),
      ).toBe(sentence);
    },
  );

  test('a scan is recognised with its table, as an image and inside a PDF or a Word file', async () => {
    const rows = [
      ['Customer', 'Paid out', 'Paid in'],
      ['Harlow Timber', '480.00', ''],
      ['Quince Bakery', '', '1250.00'],
      ['Dunmore Garage', '95.50', ''],
    ];
    const cells = rows.flatMap((row, y) =>
      row.map((cell, x) => drawText(50 + 160 * x, 200 + 24 * y, cell, 14)),
    );
    const scan = execFileSync('pdftoppm', ['-png', '-r', '150', '-'], { input: drawPdf([cells]) });
    const files = {
      'a.png': scan,
      'a.pdf': saveAs('scan.png', scan, 'pdf'),
      'a.docx': writeZip({ 'word/document.xml': '', 'word/media/1.png': scan }),
    };
    for (const [name, content] of Object.entries(files)) {
      expect(await read(name, content)).toMatchObject({
        excerpts: [
          { page: 1, isRecognised: true, text: rows.map((row) => row.join(' | ').trimEnd()).join('\n') },
        ],
        unread: [],
      });
    }
  });

  test('`ampmesh read` prints pages through LibreOffice, and fails for an unreadable file', () => {
    const command = fileURLToPath(new URL('../../../cli/ampmesh.js', import.meta.url));
    const run = (...args: string[]) =>
      spawnSync(process.execPath, [command, 'read', ...args], { cwd: folder, encoding: 'utf8' });
    writeFileSync(join(folder, 'c.docx'), writeAgreement());
    writeFileSync(join(folder, 'c.pdf'), 'not a PDF');
    expect(run('c.docx', '--convert', 'docx=libreoffice')).toMatchObject({
      status: 0,
      stdout: expect.stringMatching(/c.docx, page 1.*KV-2290/s),
    });
    expect(run('c.pdf')).toMatchObject({ status: 1, stderr: expect.stringContaining('c.pdf is damaged') });
  });
});
