import { Command, Option } from 'commander';
import { expect, test } from 'vitest';
import { joinRepeatedLists } from './repeated-lists.ts';

test.each([
  ['with', '<names>', 'ann,bo'],
  ['approve', '<rule>', 'ann,bo'],
  ['keep', '<columns>', 'ann,bo'],
  ['on', '<machines>', 'ann,bo'],
  ['listen', '<list>', 'ann,bo'],
])('a repeated --%s %s gives %s, whatever its help says', (name, value, expected) => {
  const command = new Command().option(`--${name} ${value}`);
  joinRepeatedLists(command);
  command.parse([`--${name}`, 'ann', `--${name}`, 'bo'], { from: 'user' });
  expect(command.getOptionValue(name)).toBe(expected);
});

function parse(option: Option, ...values: string[]): unknown {
  const command = new Command().addOption(option).exitOverride();
  joinRepeatedLists(command.configureOutput({ writeErr: () => undefined }));
  command.parse(
    values.flatMap((value) => [option.long!, value]),
    { from: 'user' },
  );
  return command.getOptionValue(option.attributeName());
}

test('a list with its own parser adds up, and so does a flag that collects its values', () => {
  const list = new Option('--options <labels>').argParser((text) => text.split(','));
  expect(parse(list, 'a,b', 'c')).toEqual(['a', 'b', 'c']);

  const collected = new Option('--set <pair>').argParser((pair, all: string[] = []) => [...all, pair]);
  expect(parse(collected, 'a=1,2', 'b=3')).toEqual(['a=1,2', 'b=3']);
});

test.each([
  ['text', () => new Option('--name <name>').default('0')],
  ['choice', () => new Option('--tools <list>').choices(['1', '2'])],
  ['number', () => new Option('--count <count>').argParser(Number)],
])('of a repeated %s, the last value counts', (_, create) => {
  expect(String(parse(create(), '1', '2'))).toBe('2');
});
