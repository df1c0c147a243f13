import { gzipSync } from 'node:zlib';
import iconv from 'iconv-lite';
import { expect, test } from 'vitest';
import { decodeSavedAscii, decodeText } from './index.ts';

test.each([
  ['windows-1252', 'name: büro\nmesh: lab\n'],
  ['windows-1252', 'Grüner Tee\nCafé\n'],
  ['windows-1252', 'The total is 5 € – “net”.\n'],
  ['windows-1251', 'Сумма счёта составляет семьсот рублей.\n'],
  ['windows-1250', 'Proszę zapłacić fakturę do piątku.\n'],
  ['shift_jis', '請求書の合計は七百円です。\n'],
  ['utf-16le', 'Grüner Tee\r\n'],
  ['utf-16be', 'Grüner Tee\r\n'],
  ['utf-8', 'GenÃ¨ve stays as it is, and so does \u001b[31mred\u001b[0m\n'],
])('%s is decoded: %s', (encoding, text) => {
  expect(decodeText(iconv.encode(text, encoding))).toMatchObject({ text, encoding });
  if (encoding.startsWith('utf'))
    expect(decodeText(iconv.encode(text, encoding, { addBOM: true }))?.text).toBe(text);
});

test('binary data is not text', () => {
  expect(decodeText(gzipSync('tea'))).toBeNull();
  expect(decodeText(Buffer.from('%PDF-1.4\n'))).toBeNull();
});

test.each(['utf-8', 'utf-16le', 'utf-16be'])(
  'a token in %s is read with and without a byte order mark',
  (encoding) => {
    for (const addBOM of [true, false])
      expect(decodeSavedAscii(iconv.encode('x7-Qa_token\r\n', encoding, { addBOM }))).toBe('x7-Qa_token\r\n');
  },
);
