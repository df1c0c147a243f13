import { expect, test } from 'vitest';
import { createProgram } from './main.ts';

test.each([
  ['add', 'with', 'ann bo,cy', 'ann,bo,cy'],
  ['add', 'readers', 'office lab', 'office,lab'],
  ['add', 'reads', 'list get', 'list,get'],
  ['add', 'unmask', 'a b', 'a,b'],
  ['add', 'budget', 'tokens=9 cost=1', 'tokens=9,cost=1'],
  ['add', 'approve', 'writes pay send writes', 'pay,send'],
  ['add', 'approve', 'all pay', 'all'],
  ['add', 'approve', 'all none', 'none'],
  ['add', 'name', 'first second', 'second'],
  ['access set', 'with', 'ann bo', 'ann,bo'],
  ['token create', 'may', 'join watch', 'join,watch'],
  ['token create', 'folders', 'a b', 'a,b'],
])('%s with --%s for each of "%s" gets %s', async (path, flag, values, expected) => {
  const names = path.split(' ');
  let command = await createProgram(names[0]);
  for (const name of names) command = command.commands.find((one) => one.name() === name)!;
  command.parseOptions(values.split(' ').flatMap((value) => [`--${flag}`, value]));
  expect(command.getOptionValue(flag)).toBe(expected);
});
