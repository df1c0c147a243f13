/** A part that is added again is judged by its new start. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ownPortFlags, ServiceMachine } from '../../harness/service-machine.ts';

const client = new URL('../../../client.ts', import.meta.url).href;

test('a file that has kept crashing runs as soon as it is repaired and added again', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-add-again-'));
  const machine = new ServiceMachine(join(folder, 'home'));
  onTestFinished(async () => {
    await machine.run('down');
    rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
  });
  function add(source: string) {
    machine.write('rules.mts', source);
    return machine.try('add', 'rules.mts');
  }
  await machine.run('up', ...(await ownPortFlags()));

  await add("throw new Error('a mistake');");
  // The pause after the sixth crash is long enough for the next command to find no process.
  await machine.untilPart('rules', ({ restartCount = 0 }) => restartCount >= 6);

  const repaired = `import { defineAgent } from '${client}';
export const ruler = defineAgent({ name: 'ruler', onStart: (self) => self.log('started') });`;
  expect(await add(repaired)).toMatchObject({ code: 0, said: expect.not.stringContaining('a mistake') });
  expect(await machine.untilPart('rules', ({ state }) => state === 'running')).toMatchObject({
    restartCount: 0,
  });
});
