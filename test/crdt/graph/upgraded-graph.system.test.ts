/** The knowledge graph on the data of the real release 0.6.0. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { type Memory, openMemory } from '../../../client.ts';
import { killSpawnedNodes } from '../../../node/local/spawn-node.ts';
import { bin } from '../../harness/command.ts';
import { nodesAsProcesses, until } from '../../harness/nodes.ts';
import { unpackRelease } from '../../package/unpack-release.ts';
import { equipmentText } from './disk-mesh.ts';
import { runCommand } from './real-disks.ts';

const mesh = nodesAsProcesses();
afterAll(() => mesh.stop());
const command = unpackRelease('0.6.0', join(mesh.folder, 'release'));
const claimCount = 2_000;

const open = async (at: number, name: string) => openMemory(await mesh.attach(at, name), 'commons');

async function look(at: number, what: string, filter = {}): Promise<unknown[]> {
  const { httpUrl, token } = mesh.nodes[at]!;
  const response = await fetch(`${httpUrl}/memory`, {
    method: 'POST',
    headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' },
    body: JSON.stringify({ what, filter: { space: 'commons', ...filter }, limit: 100_000 }),
  });
  return ((await response.json()) as { items: unknown[] }).items;
}

const readAll = (at: number) =>
  Promise.all([
    ...['graph', 'relations', 'conflicts', 'heads'].map((what) => look(at, what)),
    look(at, 'shared', { kind: 'counter', name: 'visits' }),
  ]);

async function writeEachKind(memory: Memory, value: number, other: string): Promise<void> {
  const id = await memory.claim({
    type: 'fact',
    text: `The level is ${value}`,
    subject: 'tank',
    predicate: 'level',
    value,
  });
  await memory.relate('contradicts', id, other);
  await memory.attest(other, 'dispute');
  await memory.resolve('conflict:values:tank\u0000level', id);
  await memory.retract(await memory.claim({ type: 'question', text: 'Why?' }), 'asked before');
  await memory.counter('visits').add(value);
}

test('the graph of 0.6.0 opens whole, although its migration is killed', async () => {
  await mesh.start({ command });
  const old = await open(0, 'ann');
  const ids: string[] = [];
  while (ids.length < claimCount) {
    ids.push(
      ...(await Promise.all(
        Array.from({ length: 100 }, (_, n) =>
          old.claim({ type: 'fact', text: equipmentText(ids.length + n) }),
        ),
      )),
    );
  }
  await writeEachKind(old, 1, ids[0]!);

  const expected = await readAll(0);
  await Promise.all(mesh.nodes.map((node) => node.stop()));

  // No peer runs that could repair a loss.
  const migrating = mesh.restart(0, { command: bin }).then(
    () => 'started',
    () => 'killed',
  );
  await until(() => existsSync(join(mesh.folder, 'n0/graph/commons.graph-view-wal')));
  await killSpawnedNodes();
  expect(await migrating).toBe('killed');

  await mesh.restart(0);
  expect(await readAll(0)).toEqual(expected);

  const { out } = await runCommand(mesh.folder, mesh.nodes[0]!, 'graph', 'erase', ids[0]!, '--json');
  expect(JSON.parse(out)).toMatchObject({ outcome: 'hidden' });
});
