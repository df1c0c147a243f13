/** Small PDF and zip files, written from their specifications. */
import { crc32, deflateRawSync } from 'node:zlib';

/** One page for each text; `undefined` is a page that holds only an image, like a scan. */
export function writePdf(pages: readonly (string | undefined)[]): Buffer {
  const stream = (body: string, more = '') =>
    `<< /Length ${body.length} ${more} >>\nstream\n${body}\nendstream`;
  const objects = [
    '<< /Type /Catalog /Pages 2 0 R >>',
    `<< /Type /Pages /Count ${pages.length} /Kids [${pages.map((_, at) => `${5 + 2 * at} 0 R`).join(' ')}] >>`,
    '<< /Type /Font /Subtype /Type1 /BaseFont /Helvetica >>',
    stream('abcd', '/Subtype /Image /Width 2 /Height 2 /ColorSpace /DeviceGray /BitsPerComponent 8'),
    ...pages.flatMap((text, at) => [
      `<< /Type /Page /Parent 2 0 R /MediaBox [0 0 595 842] /Contents ${6 + 2 * at} 0 R /Resources << /Font << /F 3 0 R >> /XObject << /I 4 0 R >> >> >>`,
      stream(
        text === undefined
          ? 'q 595 0 0 842 0 0 cm /I Do Q'
          : `BT /F 10 Tf 12 TL 50 800 Td ${text
              .match(/.{1,90}(?: |$)/g)
              ?.map((line) => `(${line}) '`)
              .join(' ')} ET`,
      ),
    ]),
  ];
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
    const [name, packed] = [Buffer.from(path), deflateRawSync(content, { level: 1 })];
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
