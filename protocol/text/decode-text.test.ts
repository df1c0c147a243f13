import { gzipSync } from 'node:zlib';
import iconv from 'iconv-lite';
import { expect, test } from 'vitest';
import { decodeSavedAscii, decodeText } from './index.ts';

test.each([
  ['windows-1252', 'name: büro\nmesh: lab\n'],
  ['windows-1252', 'Grüner Tee\nCafé\n'],
  ['windows-1252', 'The total is 5 € – “net”.\n'],
  ['windows-1251', 'Сумма счёта составляет семьсот рублей.\n'],
  ['cp932', '請求書の合計は七百円です。\n'],
  ['utf-16le', 'Grüner Tee\r\n'],
  ['utf-16be', 'Grüner Tee\r\n'],
  ['utf-8', 'GenÃ¨ve stays as it is, and so does \u001b[31mred\u001b[0m\n'],
])('%s is decoded: %s', (encoding, text) => {
  expect(decodeText(iconv.encode(text, encoding))).toMatchObject({ text, encoding });
  if (encoding.startsWith('utf')) {
    expect(decodeText(iconv.encode(text, encoding, { addBOM: true }))?.text).toBe(text);
  }
});

test.each([
  ['windows-1252', 'price\n5 £\n'],
  ['windows-1250', 'Proszę zapłacić fakturę do piątku.\n'],
])('a short text in %s has a note, unless its encoding is stated', (encoding, text) => {
  const bytes = iconv.encode(text, encoding);
  expect(decodeText(bytes)?.notes).toEqual([expect.stringContaining('uncertain guess')]);
  expect(decodeText(bytes, encoding)).toEqual({ text, encoding, notes: [] });
});

test.each(['utf-8', 'utf-16le'])('a stated encoding does not apply to %s', (encoding) => {
  expect(decodeText(iconv.encode('Grüner Tee\r\n', encoding), 'cp850')?.text).toBe('Grüner Tee\r\n');
});

test('a foreign line is detected after any number of plain ones', () => {
  const text = `${'1,paid\n'.repeat(100_000)}2,Сумма счёта составляет семьсот рублей\n`;
  expect(decodeText(iconv.encode(text, 'windows-1251'))?.text.slice(-50)).toBe(text.slice(-50));
});

test('binary data is not text', () => {
  expect(decodeText(gzipSync('tea'))).toBeNull();
  expect(decodeText(Buffer.from('%PDF-1.4\n'))).toBeNull();
});

test.each(['utf-8', 'utf-16le', 'utf-16be'])(
  'a token in %s is read with and without a byte order mark',
  (encoding) => {
    for (const addBOM of [true, false]) {
      expect(decodeSavedAscii(iconv.encode('x7-Qa_token\r\n', encoding, { addBOM }))).toBe('x7-Qa_token\r\n');
    }
  },
);
