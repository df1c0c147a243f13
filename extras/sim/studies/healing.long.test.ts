import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ServiceMachine } from '../../../test/harness/service-machine.ts';

test('the copied study repairs a fault although a specialist lies', async () => {
  const machine = new ServiceMachine(mkdtempSync(join(tmpdir(), 'ampmesh-healing-')));
  onTestFinished(() => rmSync(machine.home, { recursive: true }));
  // The tests' build lacks the unbundled client, which a simulated program imports.
  machine.command = join(import.meta.dirname, '../../../cli/ampmesh.js');
  await machine.run('sim', 'examples', '.');

  const command = 'sim run healing.yaml --seed 1 --set design=mesh --set liars=1';
  const output = await machine.run(...command.split(' '));
  expect(output).toMatch(/repaired 1 .*wrongRemedies 0 /s);
});
