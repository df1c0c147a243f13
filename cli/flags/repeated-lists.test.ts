import { Command } from 'commander';
import { expect, test } from 'vitest';
import { joinRepeatedLists } from './repeated-lists.ts';

test.each([
  ['with', '<names>', 'ann,bo'],
  ['approve', '<rule>', 'ann,bo'],
  ['name', '<name>', 'bo'],
])('a repeated --%s %s gives %s, whatever its help says', (name, value, expected) => {
  const command = new Command().option(`--${name} ${value}`);
  joinRepeatedLists(command);
  command.parse([`--${name}`, 'ann', `--${name}`, 'bo'], { from: 'user' });
  expect(command.getOptionValue(name)).toBe(expected);
});
