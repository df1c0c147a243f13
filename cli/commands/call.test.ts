import { Command } from 'commander';
import { expect, test } from 'vitest';
import { addCallCommand } from './call.ts';

test.each([
  ['label --each a.csv b.csv', 'Put a pattern in quotes'],
  ['label --each a.csv b.csv c.csv d.csv --out results/', 'Put a pattern in quotes'],
  ['label The printer is down', 'Put the input in quotes'],
])('the words "%s", which a shell makes of an unquoted text, get a hint', async (line, hint) => {
  const program = new Command().exitOverride();
  addCallCommand(program);

  await expect(program.parseAsync(['call', ...line.split(' ')], { from: 'user' })).rejects.toMatchObject({
    code: 'AMP-1502',
    message: expect.stringContaining(hint),
  });
});
