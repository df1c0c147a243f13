import { utils, write } from '@e965/xlsx';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { citePassage } from '../../../apps/documents/client/index.ts';
import { extractDocument } from '../../../apps/documents/host/extract/extract-document.ts';
import { splitPassages } from '../../../apps/documents/host/extract/split-passages.ts';
import { writePdf, writeZip } from './sample-files.ts';

const read = (name: string, content: string | Buffer) => extractDocument(name, Buffer.from(content));
const long = 'The tenant pays the rent on the first day of each month. '.repeat(7).trim();

test('Markdown keeps headings and lines, and a comment in code is no heading', async () => {
  const { excerpts } = await read(
    'a.md',
    `# Rent\r\n\r\n${long}\r\n\r\n\`\`\`sh\r\n# pay\r\n\`\`\`\r\n## Notice\r\nThree months.`,
  );
  expect(excerpts).toMatchObject([
    { heading: 'Rent', line: 1, text: `# Rent\n${long}` },
    { heading: 'Rent', line: 5 },
    { heading: 'Notice', line: 8, text: '## Notice\nThree months.' },
  ]);
});

test('HTML loses scripts and keeps headings, entities and table rows', async () => {
  const page = '<script>steal()</script><h2>Caf&eacute; <b>menu</b></h2><table><tr><td><p>Tea<td>3 €</table>';
  expect((await read('a.html', page)).excerpts).toEqual([
    { file: 'a.html', title: 'Café menu', heading: 'Café menu', text: 'Café menu\nTea | 3 €' },
  ]);
});

test('Word files leave out deleted text, and give pages only where the count is confirmed', async () => {
  const body =
    '<w:p><w:pPr><w:pStyle w:val="berschrift1"/></w:pPr><w:r><w:t>Term</w:t></w:r></w:p>' +
    '<w:p><w:r><w:lastRenderedPageBreak/></w:r><w:del><w:delText>Two</w:delText></w:del><w:r><w:t>Five years</w:t></w:r></w:p>';
  const file = (pages: number) =>
    writeZip({
      'word/document.xml': body,
      'word/styles.xml': '<w:style w:styleId="berschrift1"><w:name w:val="heading 1"/></w:style>',
      'docProps/app.xml': `<Pages>${pages}</Pages>`,
    });
  expect((await read('a.docx', file(2))).excerpts[1]).toEqual({
    file: 'a.docx',
    page: 2,
    heading: 'Term',
    title: 'Term',
    text: 'Five years',
  });
  expect((await read('a.docx', file(9))).excerpts).toEqual([
    { file: 'a.docx', title: 'Term', heading: 'Term', text: 'Term\nFive years' },
  ]);
});

test('slides are numbered in the order of the presentation', async () => {
  const file = writeZip({
    'ppt/presentation.xml': '<p:sldId id="1" r:id="b"/><p:sldId id="2" r:id="a"/>',
    'ppt/_rels/presentation.xml.rels':
      '<Relationship Id="a" Target="slides/slide1.xml"/><Relationship Id="b" Target="slides/slide2.xml"/>',
    'ppt/slides/slide1.xml': '<a:p><a:r><a:t>Last</a:t></a:r></a:p>',
    'ppt/slides/slide2.xml': '<a:p><a:r><a:t>First</a:t></a:r></a:p>',
  });
  expect((await read('a.pptx', file)).excerpts).toMatchObject([
    { page: 1, text: 'First' },
    { page: 2, text: 'Last' },
  ]);
});

test.each(['xlsx', 'ods', 'xls'] as const)(
  'every sheet of %s is read, and rows keep their header',
  async (bookType) => {
    const book = utils.book_new();
    utils.book_append_sheet(book, utils.aoa_to_sheet([['Notes']]), 'Cover');
    const rows = Array.from({ length: 100 }, (_, at) => [`part number ${at}`, at * 2]);
    utils.book_append_sheet(book, utils.aoa_to_sheet([['Part', 'Stock'], ...rows]), 'Parts');
    const { excerpts } = await read(`a.${bookType}`, write(book, { type: 'buffer', bookType }));
    expect(excerpts[0]).toMatchObject({ heading: 'Cover', text: 'Notes' });
    expect(excerpts.at(-1)).toMatchObject({
      heading: 'Parts',
      text: expect.stringMatching(/^Part \| Stock\n[\s\S]*99 \| 198$/),
    });
  },
);

test.each(['xlsx', 'xls'] as const)('%s is cited by row, and keeps its percentages', async (bookType) => {
  const book = utils.book_new();
  const sheet = utils.aoa_to_sheet([[], ['Discount', { t: 'n', v: 0.15, z: '0%' }, 0.15]]);
  utils.book_append_sheet(book, sheet, 'Terms');
  const { excerpts } = await read(`a.${bookType}`, write(book, { type: 'buffer', bookType }));
  expect(excerpts.map((excerpt) => [citePassage(excerpt), excerpt.text])).toEqual([
    [`a.${bookType}, “Terms”, from row 2`, 'Discount | 15% | 0.15'],
  ]);
});

test('a PDF keeps its pages and names the scanned ones', async () => {
  expect(await read('a.pdf', writePdf([long, undefined, 'Signed in Oslo on the third of May.']))).toEqual({
    excerpts: [
      { file: 'a.pdf', page: 1, text: long },
      { file: 'a.pdf', page: 3, text: 'Signed in Oslo on the third of May.' },
    ],
    unread: [{ file: 'a.pdf', isPartial: true, reason: expect.stringMatching(/scanned.* page 2$/) }],
  });
});

test('each bad entry of an archive is named with its reason, and the others are read', async () => {
  const archive = writeZip({
    'scan.pdf': writePdf([undefined, undefined]),
    'cut.pdf': writePdf([long]).subarray(0, 200),
    'thick.pdf': writePdf(Array(2_001).fill('x')),
    'fake.docx': 'plain text',
    'photo.png': Buffer.from('\x89PNG\r\n\x1a\n\0\0\0\rIHDR', 'latin1'),
    'inner.zip': writeZip({
      'deep.zip': writeZip({ 'a.txt': 'too deep' }),
      'b.txt': Buffer.from('Gr\xfcner Tee', 'latin1'),
    }),
    'many.zip': writeZip(Object.fromEntries(Array.from({ length: 1_001 }, (_, at) => [`${at}.txt`, 'x']))),
    'declared.zip': writeZip({ 'a.txt': 'x' }, 2 ** 31),
    'bomb.zip': writeZip({ 'a.txt': Buffer.alloc(129 * 2 ** 20, 'a') }, 1),
    '.env': 'SECRET=1',
  });
  const { excerpts, unread } = await read('all.zip', archive);
  expect(excerpts).toMatchObject([{ file: 'all.zip/inner.zip/b.txt', text: 'Grüner Tee' }]);
  expect(unread.map(({ file, reason }) => `${file.slice(8)} ${reason}`)).toEqual(
    [
      /^scan.pdf .*OCR/,
      /^cut.pdf is damaged/,
      /^thick.pdf has 2001 pages/,
      /^fake.docx is damaged/,
      /^photo.png is an image/,
      /^inner.zip\/deep.zip is nested/,
      /^inner.zip\/b.txt .*encoding is an uncertain guess/,
      /^many.zip .*1000 entries/,
      /^declared.zip .*128 MiB/,
      /^bomb.zip\/a.txt .*128 MiB/,
    ].map((pattern) => expect.stringMatching(pattern)),
  );
});

test('splitting loses no character and bounds every passage', async () => {
  const piece = fc.constantFrom('word ', 'End. ', '\n', '猫', '😀', 'x'.repeat(700));
  const block = fc.array(piece, { maxLength: 600, size: 'max' }).map((pieces) => ({ text: pieces.join('') }));
  const visible = (blocks: readonly { text: string }[]) =>
    blocks.map(({ text }) => text.replaceAll(/\s/g, '')).join('');
  await fc.assert(
    fc.property(fc.array(block, { maxLength: 4 }), (blocks) => {
      const passages = splitPassages(blocks);
      expect(visible(passages)).toBe(visible(blocks));
      expect(passages.filter(({ text }) => text.length > 1_501 || !text.isWellFormed())).toEqual([]);
    }),
    { seed: 1, numRuns: 30 },
  );
});
