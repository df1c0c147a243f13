/** Values, columns and visible text survive in every format. */
import { CFB, utils, write } from '@e965/xlsx';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { extractDocument, readerStamp } from '../../../apps/documents/host/extract/extract-document.ts';
import { checkConverters } from '../../../apps/documents/host/extract/run-tool.ts';
import { readAttachment } from '../../../apps/llm/agent/documents/read-attachment.ts';
import { attachmentReader } from '../../../apps/sources/attachment-reader.ts';
import type { FileReference } from '../../../protocol/messages.ts';
import {
  agreementLines,
  drawPdf,
  drawText,
  wordParagraph,
  wordRun,
  writeAgreement,
  writeDocx,
  writePdf,
  writeZip,
} from './sample-files.ts';

const read = (name: string, content: string | Buffer) =>
  extractDocument(name, Buffer.from(content), { skipsHidden: true });
const textOf = async (name: string, content: string | Buffer) =>
  (await read(name, content)).excerpts.map(({ text }) => text).join('\n');
const drawRow = (y: number, cells: readonly string[]) =>
  cells.flatMap((cell, at) => (cell === '' ? [] : [drawText(50 + 120 * at, y, cell)]));

test.each([
  ['2013-12-23T23:15:00Z', undefined],
  ['2013-12-23T10:00:00Z', '2013-12-23'],
])("a template's time is not the date of a document: %s", async (time, date) => {
  const file = writeZip({
    'word/document.xml': `<w:document><w:body>${wordParagraph(wordRun('Rules'))}</w:body></w:document>`,
    'docProps/core.xml': `<cp:coreProperties><dcterms:modified>${time}</dcterms:modified></cp:coreProperties>`,
  });
  expect((await read('a.docx', file)).excerpts.map((excerpt) => excerpt.date)).toEqual([date]);
});

describe('PDF', () => {
  const statement = [
    ['Date', 'Description', 'Paid out', 'Paid in'],
    ['3 March', 'Harlow Timber', '480.00', ''],
    ['9 March', 'Quince Bakery', '', '1250.00'],
    ['17 March', 'Dunmore Garage', '95.50', ''],
  ];
  const byRow = statement.flatMap((cells, at) => drawRow(200 + 50 * (at / 2), cells));

  test.each([
    ['row by row', byRow],
    ['from the bottom', byRow.toReversed()],
    [
      'column by column',
      [0, 1, 2, 3].flatMap((column) =>
        byRow.filter((operation) => operation.includes(`Tf ${50 + 120 * column} `)),
      ),
    ],
  ])('a table that is drawn %s keeps its empty cells', async (_, operations) => {
    expect(await textOf('a.pdf', drawPdf([operations]))).toBe(
      statement.map((cells) => cells.join(' | ').trimEnd()).join('\n'),
    );
  });

  test('every passage of a table repeats its unit and header, also on the next page', async () => {
    const rows = (from: number) =>
      Array.from({ length: 40 }, (_, at) =>
        drawRow(180 + 14 * at, [`Branch ${from + at}`, `${from + at}.5`, '7.25']),
      );
    const head = [drawText(50, 140, 'Sales (in millions)'), ...drawRow(166, ['Office', '2025', '2026'])];
    const { excerpts } = await read('a.pdf', drawPdf([[...head, ...rows(100).flat()], rows(200).flat()]));
    expect(excerpts.map(({ page }) => page)).toEqual([1, 1, 2, 2]);
    for (const { text } of excerpts) {
      expect(text).toMatch(/^Sales \(in millions\)\nOffice \| 2025 \| 2026\nBranch/);
    }
  });

  test('columns that are only a space apart are found by their alignment', async () => {
    const tight = [
      ['Monday', 'Tuesday'],
      ['Delphine', 'Emeric'],
      ['', 'Fenna'],
    ];
    const cells = tight.flatMap((row, y) =>
      row.map((cell, x) => `/TD BMC ${drawText(50 + 43 * x, 200 + 14 * y, cell)} EMC`),
    );
    expect(await textOf('a.pdf', drawPdf([cells]))).toContain('Monday | Tuesday\nDelphine | Emeric');
  });

  describe('cells that nearly touch', () => {
    const borders = [72.8, 96].map((x) => `${x} 654 m ${x} 620 l S`);
    const drawCells = (y: number, cells: readonly string[]) =>
      cells.map((cell, at) => drawText(50 + 23.2 * at, y, cell));
    const table = [
      ...borders,
      ...drawCells(200, ['1200', '3400', '5600']),
      ...drawCells(214, ['7800', '', '9100']),
    ];
    const prose = [0, 1, 2].map((at) =>
      drawText(50, 400 + 12 * at, 'These plain words fill the page with text.'),
    );

    test.each([0, 25])('are divided by their borders, after %i pages', async (count) => {
      const pages = [...Array.from({ length: count }, () => prose), [...table, ...prose]];
      expect(await textOf('a.pdf', drawPdf(pages))).toContain('1200 | 3400 | 5600\n7800 |  | 9100');
    });

    test.each([
      [0, 0.5, ['1200', '3400', '5600']],
      [0, 2, ['120', '340', '560']],
      [0, 4, ['1.5', '2.5', '3.5']],
      [25, 0.5, ['12', '34']],
    ])('are divided by their alignment, after %i pages, at a gap of %d points', async (count, gap, cells) => {
      const step = cells[0]!.replace('.', '').length * 5.56 + (cells[0]!.includes('.') ? 2.78 : 0) + gap;
      const rows = [cells, cells.toReversed(), cells.map((_, at) => `${at + 7}`)];
      const drawn = rows.flatMap((row, at) =>
        row.map((cell, column) => drawText(50 + step * column, 200 + 14 * at, cell)),
      );
      const pages = [...Array.from({ length: count }, () => prose), [...drawn, ...prose]];
      expect(await textOf('a.pdf', drawPdf(pages))).toContain(rows.map((row) => row.join(' | ')).join('\n'));
    });

    test.each([
      ['thin spaces', '[(12) -170 (340)] TJ', '12 340'],
      ['spaces', '(12 340) Tj', '12 340'],
      ['kerning', '[(12) -40 (340)] TJ', '12340'],
      ['spaced digits', '0.7 Tc (12) Tj (340) Tj', '12340'],
    ])('aligned numbers with %s stay whole', async (_, operation, number) => {
      const rows = [600, 586, 572].map((y) => `BT /F 10 Tf 50 ${y} Td ${operation} ET`);
      expect((await textOf('a.pdf', drawPdf([rows]))).split('\n')).toEqual([number, number, number]);
    });

    test('a number that runs over a border stays whole', async () => {
      expect(await textOf('a.pdf', drawPdf([[...borders, drawText(50.56, 200, '123456')]]))).toBe('123456');
    });
  });

  test('right-aligned values stay below their left-aligned names', async () => {
    const values = [214, 228].flatMap((y) => [
      drawText(50, y, 'Ads'),
      drawText(275, y, '12'),
      drawText(395, y, '34'),
    ]);
    const page = [...drawRow(200, ['Item', 'Plan', 'Actual', 'Note']), ...values];
    expect(await textOf('a.pdf', drawPdf([page]))).toContain(
      'Item | Plan | Actual | Note\nAds | 12 | 34 |\n',
    );
  });

  test('the name of one column is not spread over its neighbour', async () => {
    const body = [228, 242].flatMap((y) => [...drawRow(y, ['Ads', '12', '34']), drawText(500, y, '5.50')]);
    const head = [...drawRow(200, ['Item', 'First', '', 'Due']), ...drawRow(214, ['', 'Plan', 'Actual'])];
    expect(await textOf('a.pdf', drawPdf([[...head, ...body]]))).toContain(
      'Item | First Plan | Actual | Due\n',
    );
  });

  test('long names that are drawn after the numbers stay in their rows', async () => {
    const rows = [1, 2, 3, 4, 5];
    const numbers = rows.flatMap((at) => drawRow(200 + 35 * at, [`${at}`, '', '', `${at}.50`]));
    const names = rows.map((at) => drawText(100, 200 + 35 * at, `The association of district ${at}`));
    expect(await textOf('a.pdf', drawPdf([[...numbers, ...names]]))).toContain(
      '2 | The association of district 2 | 2.50',
    );
  });

  test('a check box stays with the nearer label', async () => {
    const box = (x: number, state: string) =>
      `/Subtype /Widget /T (b${x}) /Rect [${x} 639 ${x + 14} 653] /FT /Btn /V /${state} /AS /${state} /AP << /N << /Yes 7 0 R >> >>`;
    const labels = [drawText(70, 200, 'Paid'), drawText(170, 200, 'Unpaid')];
    expect(await textOf('a.pdf', drawPdf([labels], [box(50, 'Off'), box(150, 'Yes')]))).toBe(
      '☐ Paid ☒ Unpaid',
    );
  });

  test.each([
    ['right', 0, []],
    ['wrong', 3, [{ reason: expect.stringContaining('a font without correct Unicode on page 1') }]],
  ])('a font with a %s mapping to Unicode', async (_, shift, unread) => {
    // The widths are those of Helvetica's letters from a to z.
    const widths =
      '556 556 500 556 556 278 556 556 222 222 500 222 833 556 556 556 556 333 500 278 556 500 722 500 500 500';
    const names = Array.from({ length: 26 }, (_, at) => `/${String.fromCharCode(97 + ((at + shift) % 26))}`);
    const font = `/FirstChar 97 /LastChar 122 /Widths [${widths}] /Encoding << /Differences [97 ${names.join('')}] >>`;
    const page = [drawText(50, 200, 'the supplier will deliver the goods before may')];
    expect((await read('a.pdf', drawPdf([page], [], font))).unread).toMatchObject(unread);
  });

  test('the date is that of the last change', async () => {
    const info = '/Info << /CreationDate (D:20190102030405Z) /ModDate (D:20260304050607Z) >> /Root';
    const { excerpts } = await read('a.pdf', writePdf(['Rules']).toString().replace('/Root', info));
    expect(excerpts[0]?.date).toBe('2026-03-04');
  });

  test('a wrapped cell stays in its row', async () => {
    const cells = [
      ...drawRow(200, ['Part', 'Note', 'Price']),
      ...drawRow(220, ['Seal', 'fits the old']),
      drawText(170, 232, 'pump only'),
      drawText(290, 220, '4.50'),
    ];
    expect(await textOf('a.pdf', drawPdf([cells]))).toBe(
      'Part | Note | Price\nSeal | fits the old pump only | 4.50',
    );
  });

  test('two columns of text are read one after the other', async () => {
    const lines = (side: string) =>
      Array.from({ length: 15 }, (_, at) => `line ${at} of the column on the ${side}`);
    const page = ['left', 'right'].flatMap((side, column) =>
      lines(side).map((line, at) => drawText(50 + 250 * column, 200 + 12 * at, line)),
    );
    expect(await textOf('a.pdf', drawPdf([page]))).toBe(
      `${lines('left').join(' ')}\n${lines('right').join(' ')}`,
    );
  });

  test('the values of a form follow their labels', async () => {
    const field = (y: number, entries: string) =>
      `/Subtype /Widget /T (f${y}) /Rect [170 ${838 - y} 400 ${854 - y}] ${entries}`;
    const labels = ['Employee:', 'Destination:', 'Amount:', 'Approved:'].map((label, at) =>
      drawText(50, 200 + 30 * at, label),
    );
    const values = ['Mira Tolland', 'Gdansk', '612.40 EUR'].map((value, at) =>
      field(200 + 30 * at, `/FT /Tx /V (${value})`),
    );
    const others = [
      field(290, '/FT /Btn /V /Yes /AS /Yes /AP << /N << /Yes 7 0 R >> >>'),
      field(500, '/FT /Tx /F 2 /V (secret)'),
    ];
    expect(await textOf('a.pdf', drawPdf([labels], [...values, ...others]))).toBe(
      'Employee: | Mira Tolland\nDestination: | Gdansk\nAmount: | 612.40 EUR\nApproved: | ☒',
    );
  });

  test('a word that was broken at the end of a line is whole, and real hyphens stay', async () => {
    const lines = [
      'Apply for reim-',
      'bursement of part KV-',
      '2290, which is a third-',
      'party part, like each third-party seal.',
    ];
    expect(await textOf('a.pdf', drawPdf([lines.map((line, at) => drawText(50, 200 + 12 * at, line))]))).toBe(
      'Apply for reimbursement of part KV-2290, which is a third-party part, like each third-party seal.',
    );
  });

  test('an exponent does not join its number', async () => {
    expect(
      await textOf(
        'a.pdf',
        drawPdf([[drawText(50, 200, '10'), drawText(61.2, 196, '3', 6), drawText(68, 200, 'litres')]]),
      ),
    ).toBe('10³ litres');
  });

  test('Japanese text with a predefined character map is read', async () => {
    expect(
      await textOf('a.pdf', drawPdf([[drawText(50, 200, '請求書の支払'), drawText(50, 212, '期限')]])),
    ).toBe('請求書の支払期限');
  });

  test('a page header is read once, and a total at the foot of each page stays', async () => {
    const pages = [1, 2, 3, 4].map((page) => [
      drawText(50, 40, 'DRAFT'),
      drawText(50, 300, 'Text.'),
      drawText(50, 770, `Total ${page}.00`),
      drawText(50, 810, `Page ${page}`),
    ]);
    const text = await textOf('a.pdf', drawPdf(pages));
    expect([/DRAFT/g, /Page/g, /Total/g].map((pattern) => text.match(pattern)?.length)).toEqual([1, 1, 4]);
  });

  test('Arabic words stay apart at a space that kerning has narrowed', async () => {
    const font =
      '/FirstChar 32 /LastChar 36 /Widths [220 500 500 500 500] /Encoding << /Differences [33 /uni0631/uni0627/uni062F/uni0628] >>';
    const page = ['BT /F 10 Tf 50 600 Td [($"$ ) 130 (!"#)] TJ ET'];
    expect(await textOf('a.pdf', drawPdf([page], [], font))).toBe('دار باب');
  });

  test('a number in a page header stays, unless it is the position of the page', async () => {
    const pages = [33, 34, 35].map((number) => [
      drawText(50, 40, `Acme Ltd, invoice ${number}`),
      drawText(50, 300, 'Text.'),
      drawText(300, 810, `${number - 20}`),
    ]);
    const { excerpts } = await read('a.pdf', drawPdf(pages));
    expect(excerpts.at(-1)).toMatchObject({ page: 3, text: 'Text.\ninvoice 35\n15' });
  });

  test('larger type makes headings, and the first is the title', async () => {
    const body = 'The warranty lasts seven years from the day of delivery.';
    const page = [drawText(50, 150, 'Heaters', 20), drawText(50, 200, 'Drift', 14), drawText(50, 230, body)];
    expect((await read('a.pdf', drawPdf([page]))).excerpts).toMatchObject([
      { title: 'Heaters', parentHeadings: ['Heaters'], heading: 'Drift' },
    ]);
  });

  test('a picture beside the text is a minor notice', async () => {
    const page = [
      drawText(50, 200, 'The chart below shows the sales of each branch.'),
      'q 300 0 0 200 50 300 cm /I Do Q',
    ];
    expect((await read('a.pdf', drawPdf([page]))).unread).toMatchObject([{ isPartial: true, isMinor: true }]);
  });

  test('without OCR, a scanned page is reported', async () => {
    const stamp = readerStamp({ wpd: 'libreoffice' });
    vi.stubEnv('AMPMESH_OCR', 'off');
    onTestFinished(() => void vi.unstubAllEnvs());
    const { unread } = await read('a.pdf', writePdf(['Signed in Oslo.', undefined]));
    expect(unread).toEqual([
      { file: 'a.pdf', isPartial: true, reason: expect.stringMatching(/AMPMESH_OCR.* page 2$/) },
    ]);
    expect(readerStamp()).not.toBe(stamp);
  });
});

describe('Word', () => {
  test.each(agreementLines)('keeps %j', async (line) => {
    expect(await textOf('a.docx', writeAgreement())).toContain(line);
  });

  test('symbols, struck text, check boxes and formulas keep their meaning', async () => {
    const math = (name: string, text: string) => `<m:${name}><m:r><m:t>${text}</m:t></m:r></m:${name}>`;
    const runs = [
      `<w:r><w:sym w:font="Symbol" w:char="F02D"/></w:r>${wordRun('5 ')}${wordRun('m', '<w:rFonts w:ascii="Symbol"/>')}${wordRun('g ')}`,
      `${wordRun('90', '<w:strike/>')}${wordRun('70 ')}`,
      '<w:r><w:fldChar><w:ffData><w:checkBox><w:checked/></w:checkBox></w:ffData></w:fldChar></w:r>',
      `<m:oMath><m:f>${math('num', '1')}${math('den', '2')}</m:f></m:oMath>`,
    ];
    expect(await textOf('a.docx', writeDocx(`<w:p>${runs.join('')}</w:p>`))).toBe('−5 μg ~~90~~70 ☒ 1/2');
  });

  test('a text box follows its paragraph, and an embedded object is reported', async () => {
    const box = `<w:r><w:pict><w:txbxContent>${wordParagraph('Urgent')}</w:txbxContent></w:pict><o:OLEObject/></w:r>`;
    expect(await read('a.docx', writeDocx(`<w:p>${wordRun('Pay ')}${box}${wordRun('now.')}</w:p>`))).toEqual({
      excerpts: [{ file: 'a.docx', text: 'Pay now.\nUrgent' }],
      unread: [{ file: 'a.docx', isPartial: true, reason: expect.stringContaining('embedded objects') }],
    });
  });

  test('RTF keeps code pages, Unicode, exponents and cells, and skips hidden text', async () => {
    const rtf = String.raw`{\rtf1\ansi{\fonttbl{\f0 Arial;}{\f1\fcharset128 Mincho;}}{\header DRAFT\par}K\'f6ln {\f1\'93\'fa\'96\'7b} \u8722?18 10{\super 3}{\v  secret}\par
\trowd\cellx1000\cellx2000\intbl Day\cell Name\cell\row\trowd\cellx1000\cellx2000\intbl\cell Fenna\cell\row\pard}`;
    expect(await textOf('a.doc', rtf)).toBe('Köln 日本 −18 10³\nDay | Name\n | Fenna\nPage header: DRAFT');
  });
});

describe('tables', () => {
  const names = ['Article', 'Purchase price', 'Sale price'];
  const rows = [
    ...Array.from({ length: 80 }, (_, at) => [`brass hinge ${at}`, at, 2 * at]),
    ['zinc dowel', 53, 111],
  ];
  const sheet = utils.aoa_to_sheet([['Price list 2026'], [], names, ...rows]);
  const html = (cells: readonly unknown[]) => `<tr><td>${cells.join('<td>')}`;

  test.each([
    ['a.xlsx', write({ SheetNames: ['A'], Sheets: { A: sheet } }, { type: 'buffer' }), ' | '],
    ['a.csv', utils.sheet_to_csv(sheet, { FS: ';' }), ';'],
    [
      'a.html',
      `<table><tr><td colspan=3>Price list 2026${[names, ...rows].map(html).join('')}</table>`,
      ' | ',
    ],
    [
      'a.md',
      `Price list 2026\n\n${[names, ['-', '-', '-'], ...rows].map((cells) => cells.join('|')).join('\n')}`,
      '|',
    ],
  ])('in %s, the last row comes with the title and the column names', async (name, content, separator) => {
    const { excerpts } = await read(name, content);
    const lines = excerpts.at(-1)!.text.split('\n');
    expect(excerpts.length).toBeGreaterThan(1);
    expect([lines[0], lines[1], lines.at(-1)]).toEqual([
      expect.stringMatching(/^Price list 2026/),
      names.join(separator),
      ['zinc dowel', 53, 111].join(separator),
    ]);
  });

  test('merged cells shift nothing, and a group name reaches each of its columns', async () => {
    const table =
      '<table><tr><th rowspan=2>Site<th colspan=2>2026<tr><th>In<th>Out<tr><td rowspan=2>Oslo<td rowspan=2>5<td>6<tr><td>7</table>';
    expect(await textOf('a.html', table)).toBe('Site | 2026 In | 2026 Out\nOslo | 5 | 6\nOslo |  | 7');
  });

  test('a second table on a sheet has its own header, and units stay', async () => {
    const cells = [
      ['Part', 'Weight'],
      ['Seal', { t: 'n', v: 12, z: '0 "kg"' }],
      [],
      ['Site', 'Share'],
      ['Oslo', 0.1 + 0.2],
    ];
    const book = write({ SheetNames: ['A'], Sheets: { A: utils.aoa_to_sheet(cells) } }, { type: 'buffer' });
    expect(await textOf('a.xlsx', book)).toBe('Part | Weight\nSeal | 12 kg\nSite | Share\nOslo | 0.3');
  });
});

test('HTML keeps list numbers, exponents and the values of a form', async () => {
  const page =
    '<ol start=4 type=a><li>10<sup>3</sup><li><p>CO<sub>2</sub></ol>Name <input value="Mira"><input type=hidden value=secret>';
  expect(await textOf('a.html', page)).toBe('d. 10³\ne. CO₂\nName Mira');
});

test('an e-book is read in the order of its spine', async () => {
  const book = writeZip({
    mimetype: 'application/epub+zip',
    'META-INF/container.xml': '<rootfile full-path="text/book.opf"/>',
    'text/book.opf':
      '<package><dc:title>Pumps</dc:title><item id="a" href="a.xhtml"/><item id="b" href="b%20c.xhtml"/><itemref idref="b"/><itemref idref="a"/></package>',
    'text/a.xhtml': '<script/><h1>Repair</h1><p>Last</p>',
    'text/b c.xhtml': '<h1>Use</h1><p>First</p>',
  });
  expect((await read('a.epub', book)).excerpts).toMatchObject([
    { title: 'Pumps', text: 'Use\nFirst' },
    { text: 'Repair\nLast' },
  ]);
});

describe('e-mail', () => {
  const encoded = (type: string, content: Buffer) =>
    `--b\nContent-Type: ${type}\nContent-Transfer-Encoding: base64\n\n${content.toString('base64')}\n`;
  const mail = [
    'Subject: =?utf-8?q?Pi=C3=A1no?=\nDate: Tue, 03 Mar 2026 00:30:00 +0100\nContent-Type: multipart/mixed; boundary=b\n\n',
    encoded('text/plain; charset=utf-8', Buffer.from('The crane costs 340 €.')),
    encoded('application/pdf; name=offer.pdf', writePdf(['Valid until May.'])),
    encoded('application/octet-stream; name=plan.dwg', Buffer.alloc(64, '\0\x01')),
    '--b--\n',
  ].join('');

  test.each(['\n', '\r\n', '\r'])(
    'a message with the line end %j is decoded, and each attachment is read or named',
    async (end) => {
      expect(await read('a.eml', mail.replaceAll('\n', end))).toMatchObject({
        excerpts: [
          {
            file: 'a.eml',
            title: 'Piáno',
            date: '2026-03-03',
            text: expect.stringContaining('The crane costs 340 €.'),
          },
          { file: 'a.eml/offer.pdf', page: 1, text: 'Valid until May.' },
        ],
        unread: [{ file: 'a.eml/plan.dwg' }],
      });
    },
  );

  test('an LLM gets an attached message decoded', async () => {
    const file = {
      name: 'a.eml',
      mediaType: 'application/octet-stream',
      bytes: mail.length,
    } as FileReference;
    const { block } = await readAttachment(file, async () => Buffer.from(mail), {
      models: [],
      attachmentReader,
    });
    expect(block?.text).toContain('The crane costs 340 €.');
  });

  test('each message of a mailbox has its own title', async () => {
    const from = 'From a@example.com Tue Mar  3 09:00:00 2026\n';
    const { excerpts } = await read(
      'a.mbox',
      `${from}${mail}\n${from}Subject: Keys\n\n>From now on, ask Ansel.\n`,
    );
    expect(excerpts.map(({ file }) => file)).toEqual([
      'a.mbox/message-1.eml',
      'a.mbox/message-1.eml/offer.pdf',
      'a.mbox/message-2.eml',
    ]);
    expect(excerpts.at(-1)).toMatchObject({ title: 'Keys', text: 'Subject: Keys\nFrom now on, ask Ansel.' });
  });

  test('an attachment without a date has the date of its message', async () => {
    const [message, ...attached] = (await read('a.eml', mail)).excerpts;
    expect(message!.date).toBeDefined();
    expect(new Set(attached.map(({ date }) => date))).toEqual(new Set([message!.date]));
  });

  test('an Outlook message is read with its attachment', async () => {
    const container = CFB.utils.cfb_new();
    const streams = {
      '__substg1.0_0037001F': Buffer.from('Piano', 'utf16le'),
      '__substg1.0_1000001F': Buffer.from('The crane costs 340 €.', 'utf16le'),
      '__attach_version1.0_#00000000/__substg1.0_3707001F': Buffer.from('note.txt', 'utf16le'),
      '__attach_version1.0_#00000000/__substg1.0_37010102': Buffer.from('Third floor.'),
    };
    for (const [name, content] of Object.entries(streams)) CFB.utils.cfb_add(container, `/${name}`, content);
    expect((await read('a.msg', CFB.write(container, { type: 'buffer' }))).excerpts).toMatchObject([
      { title: 'Piano', text: expect.stringContaining('The crane costs 340 €.') },
      { file: 'a.msg/note.txt', text: 'Third floor.' },
    ]);
  });
});

describe('a converter', () => {
  const convert = (script: string, signal = new AbortController().signal) =>
    extractDocument('a; b.ABC', Buffer.from('tea'), {
      converters: checkConverters([['.abc', `"${process.execPath}" -e "${script}" {input}`]]),
      signal,
    });

  test('turns a file into Markdown', async () => {
    expect(await convert("console.log('# Menu\\n' + fs.readFileSync(process.argv[1]))")).toEqual({
      excerpts: [{ file: 'a; b.ABC', title: 'Menu', heading: 'Menu', text: '# Menu\ntea' }],
      unread: [],
    });
  });

  test('that fails or writes nothing leaves the file unread', async () => {
    expect((await convert("console.error('no licence'); process.exit(3)")).unread[0]?.reason).toMatch(
      /code 3.*no licence/,
    );
    expect((await convert('0')).unread[0]?.reason).toMatch(/wrote nothing/);
  });

  test('is stopped with the reading, and the next file is read', async () => {
    expect((await convert('setInterval(() => {}, 1000)', AbortSignal.timeout(300))).unread).toHaveLength(1);
    expect(await textOf('a.txt', 'tea')).toBe('tea');
  });

  test('without a place for the file is refused', () => {
    expect(() => checkConverters([['rst', 'pandoc']])).toThrow(expect.objectContaining({ code: 'AMP-1502' }));
  });
});

test('a line with a label and a value above a table is not its header', async () => {
  const rows = Array.from({ length: 300 }, (_, at) => `01/01/2026,Shop,${at}.50`);
  const text = ['Account,Birch current', '', 'Date,Payee,Amount', ...rows].join('\n');
  const { excerpts } = await extractDocument('bank.csv', Buffer.from(text));
  expect(excerpts[0]!.text).toContain('Birch current');
  expect(excerpts.at(-1)!.text).toMatch(/^Date,Payee,Amount/);
});
