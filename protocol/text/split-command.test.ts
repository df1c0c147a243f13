import { expect, test } from 'vitest';
import { splitCommand } from './split-command.ts';

test.each([
  [` npx  -y "my server" --name='a b' "" 🙂`, ['npx', '-y', 'my server', '--name=a b', '', '🙂']],
  [String.raw`server --filter "{\"a\": 1}"`, ['server', '--filter', '{"a": 1}']],
  [
    String.raw`server "/data/o'neil" o\'neil --read-only`,
    ['server', "/data/o'neil", "o'neil", '--read-only'],
  ],
  [
    String.raw`C:\tools\x.exe \\host\share "C:\my files\"`,
    ['C:\\tools\\x.exe', '\\\\host\\share', 'C:\\my files\\'],
  ],
])('%s has its words', (line, words) => {
  expect(splitCommand(line)).toEqual(words);
});

test('an open quotation mark is refused, because it would swallow the flags after it', () => {
  expect(() => splitCommand("server /data/o'neil --read-only")).toThrow(/AMP-1502.*never closed/);
});
