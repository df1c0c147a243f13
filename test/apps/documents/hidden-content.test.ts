import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type BookType, CFB, utils, write } from '@e965/xlsx';
import { expect, onTestFinished, test } from 'vitest';
import { toEvidence } from '../../../apps/documents/client/index.ts';
import { FolderIndex } from '../../../apps/documents/host/folder-index.ts';
import { listFolder } from '../../../apps/documents/host/list-folder.ts';
import { PassageIndex } from '../../../apps/documents/host/passage-index.ts';
import { attachmentReader } from '../../../apps/sources/attachment-reader.ts';
import type { Did } from '../../../protocol/brand.ts';
import { writeZip } from './sample-files.ts';

/** Shares one file. With `oldText`, the index already holds that text for the file, as an earlier version stored it. */
async function share(file: string, content: Buffer, oldText?: string) {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-hidden-'));
  writeFileSync(join(folder, file), content);
  const index = new PassageIndex(':memory:');
  if (oldText !== undefined) {
    index.put(file, listFolder(folder).files[0]!.stamp, { excerpts: [{ file, text: oldText }], unread: [] });
  }
  const read = Promise.withResolvers<void>();
  const warnings: string[] = [];
  const shared = new FolderIndex({
    folder,
    index,
    onChange: read.resolve,
    onProgress: () => undefined,
    onProblem: (problem) => warnings.push(problem),
  });
  onTestFinished(async () => {
    await shared.stop();
    index.close();
    rmSync(folder, { recursive: true });
  });
  await read.promise;
  expect(await shared.search('secret')).toEqual([]);
  expect(shared.unread).toEqual([]);
  return { warnings, passages: await shared.search('public') };
}

function writeBook(bookType: BookType): Buffer {
  const book = utils.book_new();
  const sheet = utils.aoa_to_sheet([['secret'], ['public', 'secret', 'end']]);
  Object.assign(sheet, { '!rows': [{ hidden: true }], '!cols': [{ wch: 9 }, { wch: 9, hidden: true }] });
  // The library writes no hidden rows to an .xls file.
  if (bookType === 'xls') delete sheet.A1;
  utils.book_append_sheet(book, sheet, 'Orders');
  for (const name of ['Salaries', 'Keys']) {
    utils.book_append_sheet(book, utils.aoa_to_sheet([['secret']]), name);
  }
  book.Workbook = { Sheets: [{ Hidden: 0 }, { Hidden: 1 }, { Hidden: 2 }] };
  return write(book, { type: 'buffer', bookType });
}

test.each(['xlsx', 'xlsb', 'xls'] as const)('hidden parts of %s are named and not shared', async (type) => {
  const { passages, warnings } = await share(`a.${type}`, writeBook(type));
  expect(passages).toMatchObject([{ heading: 'Orders', line: 2, text: 'public | end' }]);
  expect(warnings).toEqual([expect.stringMatching(/columns of “Orders”, sheet “Salaries”, sheet “Keys”/)]);
  // Readers and their LLM learn only that rows are missing.
  const { notices = [], context } = toEvidence({ ...passages[0]!, agent: 'did' as Did, name: 'office' });
  for (const text of [notices.join(), context]) {
    expect(text?.includes('without 1 row')).toBe(type !== 'xls');
    expect(text).not.toContain('Salaries');
  }
});

test('a formatted empty cell in the last row adds no rows', async () => {
  const sheet = utils.aoa_to_sheet([['public']], { dense: true });
  const zip = CFB.read(write({ SheetNames: ['A'], Sheets: { A: sheet } }, { type: 'buffer' }), {
    type: 'buffer',
  });
  const part = CFB.find(zip, 'sheet1.xml');
  const lastRow = '<row r="1048576"><c r="CV1048576" s="0"/></row></sheetData>';
  part.content = Buffer.from(
    String(Buffer.from(part.content))
      .replace('ref="A1"', 'ref="A1:CV1048576"')
      .replace('</sheetData>', lastRow),
  );
  const { passages } = await share('a.xlsx', CFB.write(zip, { type: 'buffer', fileType: 'zip' }));
  expect(passages).toMatchObject([{ text: 'public' }]);
});

test('an index from an earlier version loses its hidden content', async () => {
  expect((await share('a.xlsx', writeBook('xlsx'), 'secret')).warnings).toHaveLength(1);
});

test('an attachment is read whole, and its hidden content is not a failure', async () => {
  const { excerpts, unread } = await attachmentReader.extract('a.xlsx', writeBook('xlsx'));
  expect([excerpts.map(({ heading }) => heading), unread]).toEqual([['Orders', 'Salaries', 'Keys'], []]);
});

test('hidden text in Word is not shared, whether a run or a style hides it', async () => {
  const run = (format: string, text: string) => `<w:r><w:rPr>${format}</w:rPr><w:t>${text}</w:t></w:r>`;
  const body = [
    `<w:p><w:pPr><w:pStyle w:val="Note"/></w:pPr>${run('', 'secret')}</w:p>`,
    '<w:p><w:pPr><w:rPr><w:vanish/></w:rPr></w:pPr>',
    run('<w:vanish/>', 'secret '),
    run('<w:vanish w:val="0"/>', 'public '),
    run('<w:rStyle w:val="Note"/>', 'secret '),
    run('<w:rPrChange><w:rPr><w:vanish/></w:rPr></w:rPrChange>', 'end'),
    '</w:p>',
  ];
  const file = writeZip({
    'word/document.xml': body.join(''),
    'word/styles.xml': '<w:style w:styleId="Note"><w:rPr><w:vanish/></w:rPr></w:style>',
  });
  expect(await share('a.docx', file)).toMatchObject({
    passages: [{ text: 'public end' }],
    warnings: [expect.stringContaining('hidden')],
  });
});

test('hidden slides and shapes are not shared, and the other slides keep their numbers', async () => {
  const shape = (hidden: number, text: string) =>
    `<p:sp><p:nvSpPr><p:cNvPr hidden="${hidden}"/></p:nvSpPr><a:p>${text}</a:p></p:sp>`;
  const file = writeZip({
    'ppt/presentation.xml': '<p:sldId id="1" r:id="a"/><p:sldId id="2" r:id="b"/>',
    'ppt/_rels/presentation.xml.rels':
      '<Relationship Id="a" Target="slides/a.xml"/><Relationship Id="b" Target="slides/b.xml"/>',
    'ppt/slides/a.xml': `<p:sld show="0">${shape(0, 'secret')}</p:sld>`,
    'ppt/slides/b.xml': `<p:sld>${shape(1, 'secret')}${shape(0, 'public')}</p:sld>`,
  });
  expect(await share('a.pptx', file)).toMatchObject({
    passages: [{ page: 2, text: 'public' }],
    warnings: [expect.stringContaining('slide 1')],
  });
});

const cell = (text: string) =>
  `<table:table-row><table:table-cell office:value-type="string"><text:p>${text}</text:p></table:table-cell></table:table-row>`;

test.each([
  [
    'text',
    'text:display="none"',
    '<text:p>public<text:span text:style-name="h"> secret</text:span></text:p>',
  ],
  [
    'presentation',
    'presentation:visibility="hidden"',
    '<draw:page draw:style-name="h"><text:p>secret</text:p></draw:page><text:p>public</text:p>',
  ],
  [
    'spreadsheet',
    'table:display="false"',
    `<table:table table:name="Empty"/><table:table table:name="A">${cell('public')}</table:table><table:table table:name="B" table:style-name="h">${cell('secret')}</table:table>`,
  ],
])('hidden parts of an OpenDocument %s are not shared', async (kind, property, body) => {
  const styles = `<style:style style:name="plain"/><style:style style:name="h"><style:text-properties ${property}/></style:style>`;
  const type = `application/vnd.oasis.opendocument.${kind}`;
  const file = writeZip({
    mimetype: type,
    'styles.xml': '',
    'META-INF/manifest.xml': `<manifest:file-entry manifest:full-path="/" manifest:media-type="${type}"/>`,
    'content.xml': `<office:document-content>${styles}<office:${kind}>${body}</office:${kind}></office:document-content>`,
  });
  expect(await share(`a.od${kind[0]}`, file)).toMatchObject({
    passages: [{ text: 'public' }],
    warnings: [expect.stringContaining('hidden')],
  });
});
