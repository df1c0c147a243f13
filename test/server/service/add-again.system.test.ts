/** A part that is added again is judged by its new start. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ownPortFlags, ServiceMachine } from '../../harness/service-machine.ts';

const client = new URL('../../../client.ts', import.meta.url).href;

test('a file that keeps crashing shows its new error, and runs as soon as it is repaired', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-add-again-'));
  const machine = new ServiceMachine(join(folder, 'home'));
  onTestFinished(async () => {
    await machine.run('down');
    rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
  });
  const untilCrashLoop = () => machine.untilPart('rules', ({ restartCount = 0 }) => restartCount >= 3);
  function add(source: string) {
    machine.write('rules.mts', source);
    return machine.try('add', 'rules.mts');
  }
  await machine.run('up', ...(await ownPortFlags()));

  expect(await add("throw new Error('first mistake');")).toMatchObject({ code: 1 });
  await untilCrashLoop();
  const second = await add("throw new Error('second mistake');");
  expect(second).toMatchObject({ code: 1, said: expect.stringContaining('second mistake') });
  await untilCrashLoop();

  const repaired = `import { defineAgent } from '${client}';
export const ruler = defineAgent({ name: 'ruler', onStart: (self) => self.log('started') });`;
  expect(await add(repaired)).toMatchObject({ code: 0, out: expect.stringContaining('is running') });
  expect((await machine.status()).service?.parts).toMatchObject([{ state: 'running', restartCount: 0 }]);
});
