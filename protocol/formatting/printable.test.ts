import { expect, test } from 'vitest';
import { printable, printableJson, printableLine, printableRow } from './printable.ts';

test('control, hiding and direction characters are made visible, and text in any script is kept', () => {
  expect(printable('\u001b[2J\u001b]0;owned\u0007 a\r\nb\tc\u007f\u009b31m\rd')).toBe(
    '␛[2J␛]0;owned␇ a\nb\tc␡<U+009B>31m␍d',
  );
  expect(printable('invoice\u202egpj.exe')).toBe('invoice<U+202E>gpj.exe');
  const good = '東京 ½ Größe 👩‍👩‍👧 ❤️ 1️⃣ שלום\u200f! می‌خواهم क्‍ष';
  expect(printable(good)).toBe(good);
  expect(printable('\ufeffa soft\u00adhyphen')).toBe('a softhyphen');
});

test('a name with a zero-width character looks different from the name without it', () => {
  for (const character of ['\u200b', '\u200d', '\u00ad', '\u2060', '\u{e0041}', '\u3164', '\u200e']) {
    expect(printableLine(`ad${character}min`)).toMatch(/^ad<U\+[0-9A-F]+>min$/);
  }
});

test('a line stays one line and never ends in half a character', () => {
  expect(printableLine(' one\n two\u2028three ')).toBe('one two three');
  expect(printableLine('ab👍👍', 4)).toBe('ab…');
  expect(printableRow('a   b\nc\td')).toBe('a   b␊c d');
});

test('JSON parses the same and hides nothing on a terminal', () => {
  const value = { name: 'a\u009b2J\u202e\u{e0041}\n東', list: [1] };
  const json = printableJson(value, 2);
  expect(JSON.parse(json)).toEqual(value);
  expect(json).not.toMatch(/[\u0080-\u009f\u202e\u{e0041}]/u);
});
