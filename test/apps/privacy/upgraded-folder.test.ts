/** Release 0.3.0 kept a folder's audience only in its capability records. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { announceRecords } from '../../../apps/documents/host/announce-summary.ts';
import { readAudienceFile } from '../../../apps/documents/host/audience-file.ts';
import { createAgentKey, createMemoryStore } from '../../../client.ts';
import { documentsCapability } from '../../../protocol/own-marks.ts';
import { nodesInProcess } from '../../harness/nodes.ts';
import { startOwner, writeFiles } from '../documents/owners.ts';

const ida = [(await createAgentKey()).did];
const sam = [(await createAgentKey()).did];

test.each([
  { claim: 'keeps its audience', before: ida, after: ida, warningCount: 1 },
  { claim: 'takes a given audience', before: ida, given: sam, after: sam, warningCount: 0 },
  { claim: 'stays open', warningCount: 0 },
  { claim: 'warns if its record is gone', before: ida, isGone: true, warningCount: 1 },
])('a folder of release 0.3.0 $claim', async ({ before, given, after, isGone, warningCount }) => {
  const mesh = nodesInProcess();
  const root = mkdtempSync(join(tmpdir(), 'ampmesh-upgraded-'));
  onTestFinished(() => mesh.stop().then(() => rmSync(root, { recursive: true })));
  const agent = await mesh.attach(await mesh.start(), 'pay');
  const store = createMemoryStore();
  announceRecords(agent, store, [{ ...documentsCapability, ...(before && { audience: before }) }]);
  if (isGone) agent.withdraw(documentsCapability.capability);
  const folder = writeFiles(join(root, 'pay'), { 'pay.md': 'Ida earns 100.' });
  const owner = await startOwner(agent, join(root, 'home'), { folder, with: given }, store);
  await owner.stop();
  expect(readAudienceFile(join(root, 'home'))?.rule).toEqual({ audience: after });
  expect(owner.warnings).toHaveLength(warningCount);
});
