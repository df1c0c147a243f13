/** Real nodes of release 0.9.0: one damages its store, and they are upgraded. */
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { type Memory, openMemory } from '../../../client.ts';
import type { Checkup } from '../../../node/maintenance/index.ts';
import { bin } from '../../harness/command.ts';
import { nodesAsProcesses } from '../../harness/nodes.ts';
import { unpackRelease } from '../../package/unpack-release.ts';
import { runCommand } from '../graph/real-disks.ts';
import { listKeys, runChore } from './real-nodes.ts';
import { fillPages, repeat } from './writes.ts';

const mesh = nodesAsProcesses();
afterAll(() => mesh.stop());
const command = unpackRelease('0.9.0', join(mesh.folder, 'release'));

const open = async (at: number, name: string) => openMemory(await mesh.attach(at, name), 'commons');
const doctor = async (...flags: string[]) =>
  (await runCommand(mesh.folder, mesh.nodes[0]!, 'doctor', ...flags)).out;
const outgrow = (memory: Memory) =>
  repeat(22, (batch) => Promise.all(Array.from({ length: 50 }, () => memory.register('batch').set(batch))));

async function countPages(memory: Memory): Promise<number> {
  const pages = await Promise.all(Array.from({ length: 40 }, (_, at) => memory.register(`page${at}`).get()));
  return pages.filter(Boolean).length;
}

async function stop(at: number): Promise<Set<unknown>> {
  await mesh.nodes[at]!.stop();
  return listKeys(mesh.folder, mesh.nodes[at]!, 'frame');
}

/** Nodes with equal heads exchange only a digest. Returns the number of frames that a new node would fetch. */
async function untilInStep(): Promise<number> {
  const agents = await Promise.all([0, 1].map((at) => mesh.attach(at, 'reader')));
  const headsOf = async (at: number) =>
    (await agents[at]!.query('heads', undefined, { space: 'commons' })).items as { seq: number }[];

  await expect
    .poll(async () => JSON.stringify(await headsOf(0)) === JSON.stringify(await headsOf(1)))
    .toBe(true);
  return (await headsOf(0)).reduce((sum, { seq }) => sum + seq + 1, 0);
}

test('an upgrade loses no frame, and gives back what 0.9.0 dropped', async () => {
  await mesh.start({ command });
  await mesh.start({ command });
  const damaged = await open(0, 'damaged');
  const healthy = await open(1, 'healthy');
  await fillPages({ memory: damaged });
  await Promise.all([outgrow(damaged), outgrow(healthy)]);
  await untilInStep();
  expect(await countPages(healthy)).toBeLessThan(20);

  const frames = [await stop(0), await stop(1)];
  await mesh.restart(0, { command: bin });
  await (await open(0, 'writer')).register('pump').set('off');
  await mesh.restart(1, { command: bin });
  const reader = await open(1, 'late');
  const repair = () => runChore(mesh.nodes[0]!, { chore: 'compact' }).then(() => countPages(reader));
  await expect.poll(repair, { interval: 2_000 }).toBe(40);

  expect(await untilInStep()).toBeLessThan(500);
  expect(await reader.register('pump').get()).toBe('off');
  expect((JSON.parse(await doctor('--json')) as Checkup).lostWrites).toEqual([]);
  for (const at of [0, 1]) {
    const after = await stop(at);
    expect([...frames[at]!].filter((key) => !after.has(key))).toEqual([]);
  }
});
