/** Small PDF, zip and Word files, written from their specifications. */
import { crc32, deflateRawSync } from 'node:zlib';

/** One page for each text; `undefined` is a page that holds only an image, like a scan. */
export function writePdf(pages: readonly (string | undefined)[]): Buffer {
  const drawLines = (text: string) =>
    (text.match(/.{1,90}(?: |$)/g) ?? []).map((line, at) => drawText(50, 54 + 12 * at, line));
  return drawPdf(
    pages.map((text) => (text === undefined ? ['q 595 0 0 842 0 0 cm /I Do Q'] : drawLines(text))),
  );
}

/** Text at a position, measured from the top left. The font `/J` is Japanese, and takes UTF-16 codes. */
export const drawText = (x: number, y: number, text: string, size = 10) =>
  /[\u3000-\u9fff]/.test(text)
    ? `BT /J ${size} Tf ${x} ${842 - y} Td <${Buffer.from(text, 'utf16le').swap16().toString('hex')}> Tj ET`
    : `BT /F ${size} Tf ${x} ${842 - y} Td (${text.replaceAll(/[()]/g, '\\$&')}) Tj ET`;

/** Each page is a list of drawing operations. `annotations` are dictionaries for the first page. */
export function drawPdf(
  pages: readonly (readonly string[])[],
  annotations: readonly string[] = [],
  font = '',
): Buffer {
  const japanese =
    '/BaseFont /HeiseiMin-W3 /CIDSystemInfo << /Registry (Adobe) /Ordering (Japan1) /Supplement 2 >>';
  const fields = annotations.map((_, at) => `${6 + 2 * pages.length + at} 0 R`).join(' ');
  return assemblePdf([
    `<< /Type /Catalog /Pages 2 0 R /AcroForm << /Fields [${fields}] >> >>`,
    `<< /Type /Pages /Count ${pages.length} /Kids [${pages.map((_, at) => `${6 + 2 * at} 0 R`).join(' ')}] >>`,
    `<< /Type /Font /Subtype /Type1 /BaseFont /Helvetica ${font} >>`,
    `<< /Type /Font /Subtype /Type0 /BaseFont /HeiseiMin-W3 /Encoding /UniJIS-UCS2-H /DescendantFonts [<< /Type /Font /Subtype /CIDFontType0 ${japanese} /FontDescriptor << /FontName /HeiseiMin-W3 /Flags 6 >> >>] >>`,
    stream(
      'a'.repeat(200 * 200),
      '/Subtype /Image /Width 200 /Height 200 /ColorSpace /DeviceGray /BitsPerComponent 8',
    ),
    ...pages.flatMap((operations, at) => [
      `<< /Type /Page /Parent 2 0 R /MediaBox [0 0 595 842] /Contents ${7 + 2 * at} 0 R /Annots [${at === 0 ? fields : ''}] /Resources << /Font << /F 3 0 R /J 4 0 R >> /XObject << /I 5 0 R >> >> >>`,
      stream(operations.join('\n')),
    ]),
    ...annotations.map((entries) => `<< /Type /Annot ${entries} >>`),
  ]);
}

const stream = (body: string, more = '') =>
  `<< /Length ${body.length} ${more} >>\nstream\n${body}\nendstream`;

function assemblePdf(objects: readonly string[]): Buffer {
  let file = '%PDF-1.4\n';
  const offsets = objects.map((body, at) => {
    const offset = file.length;
    file += `${at + 1} 0 obj\n${body}\nendobj\n`;
    return `${String(offset).padStart(10, '0')} 00000 n \n`;
  });
  const size = objects.length + 1;
  const table = `xref\n0 ${size}\n0000000000 65535 f \n${offsets.join('')}`;
  return Buffer.from(
    `${file}${table}trailer\n<< /Size ${size} /Root 1 0 R >>\nstartxref\n${file.length}\n%%EOF\n`,
  );
}

/** `declaredBytes` replaces the true size of every entry. */
export function writeZip(entries: Readonly<Record<string, string | Buffer>>, declaredBytes?: number): Buffer {
  const short = (value: number) => Buffer.from(Uint16Array.of(value).buffer);
  const long = (value: number) => Buffer.from(Uint32Array.of(value).buffer);
  const locals: Buffer[] = [];
  const central: Buffer[] = [];
  let offset = 0;
  for (const [path, content] of Object.entries(entries)) {
    const name = Buffer.from(path);
    const packed = deflateRawSync(content, { level: 1 });
    const sizes = [crc32(content), packed.length, declaredBytes ?? Buffer.byteLength(content)].map(long);
    const shared = [short(20), short(0x800), short(8), long(0), ...sizes, short(name.length), short(0)];
    locals.push(Buffer.concat([long(0x04034b50), ...shared, name, packed]));
    central.push(
      Buffer.concat([long(0x02014b50), short(20), ...shared, Buffer.alloc(10), long(offset), name]),
    );
    offset += locals.at(-1)!.length;
  }
  const directory = Buffer.concat(central);
  const count = short(central.length);
  const end = [long(0x06054b50), long(0), count, count, long(directory.length), long(offset), short(0)];
  return Buffer.concat([...locals, directory, ...end]);
}

export const wordRun = (text: string, format = '') =>
  `<w:r><w:rPr>${format}</w:rPr><w:t xml:space="preserve">${text}</w:t></w:r>`;
export const wordParagraph = (text: string, format = '') =>
  `<w:p><w:pPr>${format}</w:pPr>${wordRun(text)}</w:p>`;

/** A .docx file that office programs open. `parts` are the contents of `header`, `footnotes`, `numbering` and the like. */
export function writeDocx(body: string, parts: Readonly<Record<string, string>> = {}): Buffer {
  const schemas = 'http://schemas.openxmlformats.org';
  const relation = `${schemas}/officeDocument/2006/relationships`;
  const wrap = (root: string, content: string) =>
    `<w:${root} xmlns:w="${schemas}/wordprocessingml/2006/main" xmlns:r="${relation}" xmlns:m="${schemas}/officeDocument/2006/math">${content}</w:${root}>`;
  const relate = (targets: readonly (readonly [string, string])[]) =>
    `<Relationships xmlns="${schemas}/package/2006/relationships">${targets.map(([type, target]) => `<Relationship Id="${type}" Type="${relation}/${type}" Target="${target}"/>`).join('')}</Relationships>`;
  const names = Object.keys(parts);
  const types = ['document', ...names].map(
    (name) =>
      `<Override PartName="/word/${name}.xml" ContentType="application/vnd.openxmlformats-officedocument.wordprocessingml.${name === 'document' ? 'document.main' : name}+xml"/>`,
  );
  const section =
    'header' in parts ? '<w:sectPr><w:headerReference w:type="default" r:id="header"/></w:sectPr>' : '';
  return writeZip({
    '[Content_Types].xml': `<Types xmlns="${schemas}/package/2006/content-types"><Default Extension="rels" ContentType="application/vnd.openxmlformats-package.relationships+xml"/>${types.join('')}</Types>`,
    '_rels/.rels': relate([['officeDocument', 'word/document.xml']]),
    'word/_rels/document.xml.rels': relate(names.map((name) => [name, `${name}.xml`])),
    'word/document.xml': wrap('document', `<w:body>${body}${section}</w:body>`),
    ...Object.fromEntries(
      names.map((name) => [`word/${name}.xml`, wrap(name === 'header' ? 'hdr' : name, parts[name]!)]),
    ),
  });
}

const clause = (depth: number, text: string) =>
  wordParagraph(text, `<w:numPr><w:ilvl w:val="${depth}"/><w:numId w:val="1"/></w:numPr>`);
const level = (depth: number, format: string, template: string) =>
  `<w:lvl w:ilvl="${depth}"><w:start w:val="1"/><w:numFmt w:val="${format}"/><w:lvlText w:val="${template}"/></w:lvl>`;
const cell = (text: string, span = 1, format = '') =>
  `<w:tc><w:tcPr><w:tcW w:w="${2_000 * span}" w:type="dxa"/><w:gridSpan w:val="${span}"/>${format}</w:tcPr>${wordParagraph(text)}</w:tc>`;

/** Everything that a plain reader of Word files gets wrong. {@link agreementLines} has the right text. */
export const writeAgreement = () =>
  writeDocx(
    [
      `<w:p>${wordRun('Seal KV')}<w:r><w:noBreakHyphen/></w:r>${wordRun('2290 holds 10')}${wordRun('3', '<w:vertAlign w:val="superscript"/>')}`,
      `${wordRun(' litres at ')}<w:r><w:noBreakHyphen/></w:r>${wordRun('18 degrees in Köln.')}${wordRun(' secret', '<w:vanish/>')}</w:p>`,
      clause(0, 'Services'),
      clause(1, 'The offices are cleaned daily.'),
      clause(0, 'Payment'),
      clause(1, 'Invoices are due in 21 days.'),
      clause(1, 'Late payment bears interest of 4 percent a year.'),
      clause(2, 'It is added monthly.'),
      `<w:p>${wordRun('Night duty')}<w:r><w:footnoteReference w:id="2"/></w:r></w:p>`,
      `<w:tbl><w:tblGrid>${'<w:gridCol w:w="2000"/>'.repeat(3)}</w:tblGrid>`,
      ...[
        [cell('Monday'), cell('Tuesday'), cell('Wednesday')],
        [cell('Ansel'), cell('Brigid'), cell('Corin')],
        [cell(''), cell('Delphine'), cell('Emeric')],
        [cell('Closed', 2), cell('Fenna')],
      ].map((cells) => `<w:tr>${cells.join('')}</w:tr>`),
      '</w:tbl><w:p/>',
    ].join(''),
    {
      header: wordParagraph('DRAFT'),
      footnotes: `<w:footnote w:id="2">${wordParagraph('From ten to six.')}</w:footnote>`,
      numbering: `<w:abstractNum w:abstractNumId="0">${level(0, 'decimal', '%1.')}${level(1, 'decimal', '%1.%2')}${level(2, 'lowerLetter', '(%3)')}</w:abstractNum><w:num w:numId="1"><w:abstractNumId w:val="0"/></w:num>`,
    },
  );

export const agreementLines = [
  'Seal KV-2290 holds 10³ litres at -18 degrees in Köln.',
  '2.2 Late payment bears interest of 4 percent a year.',
  '(a) It is added monthly.',
  'Monday | Tuesday | Wednesday\nAnsel | Brigid | Corin\n | Delphine | Emeric\nClosed |  | Fenna',
  'From ten to six.',
  'DRAFT',
];
