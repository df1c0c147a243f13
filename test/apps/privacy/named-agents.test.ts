import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { findOwners } from '../../../apps/documents/client/index.ts';
import { retrieve } from '../../../apps/jobs/ask/retrieve.ts';
import { nodesInProcess, until } from '../../harness/nodes.ts';
import { startOwner, writeFiles } from '../documents/owners.ts';

test('a question for named agents reaches no other folder', async () => {
  const mesh = nodesInProcess();
  const root = mkdtempSync(join(tmpdir(), 'ampmesh-named-'));
  onTestFinished(() => mesh.stop().then(() => rmSync(root, { recursive: true })));
  const node = await mesh.start();
  async function share(name: string) {
    const folder = writeFiles(join(root, name), { 'pump.md': `The Zephyr pump is in hall ${name}.` });
    const owner = await startOwner(await mesh.attach(node, name), `${folder}-home`, { folder });
    onTestFinished(owner.stop);
    return { did: owner.agent.did, search: vi.spyOn(owner.source, 'search') };
  }
  const named = await share('north');
  const other = await share('south');
  const asker = await mesh.attach(node, 'asker');
  const writer = await mesh.attach(node, 'writer');
  const query = 'Where is the Zephyr pump?';
  await until(async () => (await findOwners(asker, query)).length === 2);

  expect((await retrieve(asker, { query, only: [named.did] })()).passages).toHaveLength(1);
  expect(await retrieve(asker, { query, only: [writer.did] })()).toMatchObject({ passages: [], notes: [] });
  expect(other.search).not.toHaveBeenCalled();
  await retrieve(asker, { query })();
  expect(other.search).toHaveBeenCalled();
});
