import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { add, addCommand } from './add.ts';

const refusal = { code: 'AMP-1502', message: expect.stringContaining('Those flags are for a folder') };

test('a flag that restricts a folder is refused for a source file', async () => {
  await expect(add(fileURLToPath(import.meta.url), { env: [], hosted: 'forbid' })).rejects.toMatchObject(
    refusal,
  );
});

test('a flag that restricts a folder is refused for a command', async () => {
  const { argv } = process;
  onTestFinished(() => {
    process.argv = argv;
  });
  process.argv = ['node', 'ampmesh', 'add', '--readers', 'finance', 'agent', 'run', 'writer.yaml'];
  await expect(addCommand('agent', { env: [] })).rejects.toMatchObject(refusal);
});
