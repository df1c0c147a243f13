import { EventEmitter } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Response } from 'express';
import { expect, onTestFinished, test } from 'vitest';
import type { IntegrationHost } from '../../node/http/integrations.ts';
import { openCallers } from './callers.ts';

const names = Array.from({ length: 32 }, (_, at) => `editor${at}`);

/** Connects as many names as one token may have. */
async function fill(busyNames: readonly string[]) {
  const data = mkdtempSync(join(tmpdir(), 'ampmesh-callers-'));
  const callers = openCallers({ data } as IntegrationHost);
  onTestFinished(() => callers.close().then(() => rmSync(data, { recursive: true })));

  const closed: string[] = [];
  const findHeld = callers.keep('mcp', ({ name }) => ({
    isBusy: () => busyNames.includes(name),
    close: () => void closed.push(name),
  }));

  async function visit(name: string): Promise<void> {
    const response = Object.assign(new EventEmitter(), { req: { headers: {} }, locals: { access: {} } });
    await findHeld(response as unknown as Response, name);
    response.emit('close');
  }

  for (const name of names) await visit(name);
  return { visit, closed };
}

test('a name whose work outlasts its request makes no room for a new one', async () => {
  const { visit, closed } = await fill(['editor0']);
  await visit('newcomer');
  expect(closed).toEqual(['editor1']);
});

test('a new name is refused while all others are busy', async () => {
  const { visit, closed } = await fill(names);
  await expect(visit('newcomer')).rejects.toMatchObject({ code: 'AMP-1502' });
  expect(closed).toEqual([]);
});
