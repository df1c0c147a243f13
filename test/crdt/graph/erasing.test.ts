/** Erasing and expiry in virtual time. `erasing.system.test.ts` looks at real disks. */
import { cpSync } from 'node:fs';
import { expect, test } from 'vitest';
import { textBucket } from '../../../crdt/texts/index.ts';
import { encodePacket, readPacket } from '../../../node/runtime/core/packets.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import type { TestAgent } from '../../harness/sim-mesh.ts';
import { commons, createDiskMesh, type DiskMeshInit } from './disk-mesh.ts';
import { space } from './team.ts';

function createThree(init: DiskMeshInit = {}) {
  const mesh = createDiskMesh(3, { inMemory: [2], ...init });
  const [ann, ben, cat] = ['ann', 'ben', 'cat'].map((name, at) => mesh.join(at, name)) as TestAgent[] as [
    TestAgent,
    TestAgent,
    TestAgent,
  ];
  mesh.run(500);

  function erase(agent: TestAgent, entity: string, where: string = commons) {
    agent.send({ type: 'retract', space: where, entity, erase: true, request: 'erase' });
    mesh.run(4_000);
    return agent.heard.findLast(({ request, about }) => (request ?? about) === 'erase');
  }

  const countTexts = () =>
    mesh.peers.map((_, at) => mesh.componentsOf(at).store.scan(textBucket, '', '', 99).length);
  return { mesh, ann, ben, cat, erase, countTexts };
}

test('all versions of a claim are erased, also after its space has ended, on a node that was down', () => {
  const { mesh, ann, ben, erase, countTexts } = createThree();
  ann.send({ type: 'invite', space, to: ben.did, goal: 'remember' });
  mesh.run(500);
  ben.send({ type: 'accept', space, invitation: ben.of('invite')[0]!.id, to: ann.did });
  mesh.run(2_000);

  mesh.claim(ann, { id: 'code', text: 'The code is 1' }, { space });
  const id = mesh.claim(ann, { id: 'code', text: 'The code is 2' }, { space });
  mesh.run(2_000);
  ann.send({ type: 'dissolve', space, reason: 'done' });
  mesh.run(60_000);
  expect(mesh.peers[1]!.memory.space(space)).toBeUndefined();
  expect(countTexts()).toEqual([2, 2, 0]);

  mesh.crash(1);
  expect(erase(ann, id, space)).toMatchObject({
    items: [{ outcome: 'erased', unconfirmedNodes: [{ did: mesh.peers[1]!.self }] }],
  });
  mesh.restart(1);
  mesh.run(10_000);

  expect(countTexts()).toEqual([0, 0, 0]);
  expect(erase(ann, id, space)).toMatchObject({ items: [{ unconfirmedNodes: [] }] });
});

test('another agent cannot erase a claim, whatever its node writes', () => {
  const { mesh, ann, ben, erase, countTexts } = createThree();
  const entity = mesh.claim(ann, { text: 'It stays' });
  mesh.claim(ben, { text: 'So does this' });
  mesh.run(2_000);
  expect(erase(ben, entity)).toMatchObject({ code: 'AMP-1212' });
  expect(erase(ben, `${ben.did}/unknown`)).toMatchObject({ code: 'AMP-1706' });

  const edits = [
    { key: 'z/unsigned', value: { space: commons, entity } },
    {
      key: 'z/forged',
      value: { space: commons, entity, operator: { node: mesh.peers[0]!.self, sig: 'A'.repeat(86) } },
    },
  ];
  mesh
    .spaceAt(1)
    .writers.edit(ben.did, { key: undefined, members: '0' }, edits, ({ ok }) => expect(ok).toBe(true));
  mesh.run(15_000);

  expect(countTexts()).toEqual([2, 2, 2]);
});

test('a plain text is hidden from queries, history and earlier times, and its id is not used again', () => {
  const { mesh, ann, erase } = createThree({ plain: [0] });
  const id = mesh.claim(ann, { id: 'code', text: 'The code is zebra4411' });
  mesh.run(2_000);
  const asOfMs = mesh.peers[0]!.nowMs() - 1;
  const readAll = (at: number) => [
    mesh.look(at, 'graph'),
    mesh.look(at, 'history'),
    mesh.look(at, 'graph', { asOfMs }),
  ];
  for (const answer of readAll(1)) expect(JSON.stringify(answer)).toContain('zebra');

  expect(erase(ann, id)).toMatchObject({ items: [{ outcome: 'hidden', unconfirmedNodes: [] }] });
  for (const at of [0, 1, 2]) expect(JSON.stringify(readAll(at))).not.toContain('zebra');
  expect(() => mesh.claim(ann, { id: 'code', text: 'Again' })).toThrow('AMP-1705');
});

test('a claim expires on every node unless it is renewed, also on one that is down and alone', () => {
  const { mesh, ann, countTexts } = createThree();
  const expiresAt = mesh.peers[0]!.nowMs() + 10_000;
  mesh.claim(ann, { text: 'Short-lived' }, { expiresAt });
  mesh.claim(ann, { id: 'used', text: 'Useful' }, { expiresAt });
  const id = mesh.claim(ann, { id: 'used', text: 'Useful' }, { expiresAt: expiresAt + 1e10 });
  mesh.run(5_000);
  expect(countTexts()).toEqual([3, 3, 3]);

  mesh.crash(1);
  mesh.network.partition(mesh.peers.map(({ self }) => [self]));
  mesh.run(6_000);
  mesh.restart(1);
  mesh.run(10);

  expect(countTexts()).toEqual([1, 1, 1]);
  for (const at of [0, 1, 2]) {
    expect(mesh.look(at, 'graph').items).toMatchObject([{ id, expiresAt: expiresAt + 1e10 }]);
  }
  expect(() => mesh.claim(ann, { text: 'Too late' }, { expiresAt })).toThrow('AMP-1705');
});

test('a view that has missed an erasure drops the claim at the next start, and frees its rival', () => {
  const { mesh, ann, ben, cat, erase } = createThree();
  const ids = [1, 2].map((value) =>
    mesh.claim(ann, { text: 'A level', subject: 'tank', predicate: 'level', value }),
  );
  mesh.run(2_000);
  for (const agent of [ben, cat]) {
    for (const target of ids) {
      mesh.write(agent, { type: 'attest', attestation: { target, stance: 'support' } });
    }
  }
  mesh.run(5_000);
  expect(mesh.look(1, 'graph', { statuses: ['contested'] }).items).toHaveLength(2);

  function restartAfterCopy(from: string, to: string): void {
    mesh.crash(1);
    cpSync(from, to);
    mesh.restart(1);
  }

  restartAfterCopy(mesh.viewFile(1), `${mesh.viewFile(1)}.before`);
  mesh.run(5_000);
  erase(ann, ids[0]!);
  restartAfterCopy(`${mesh.viewFile(1)}.before`, mesh.viewFile(1));

  expect(mesh.look(1, 'graph').items).toMatchObject([{ id: ids[1], status: 'fact', conflicts: [] }]);
});

function withoutTexts(bytes: Uint8Array): Uint8Array {
  const read = readPacket(bytes);
  if (!read.ok || read.value.packet !== 'machine' || read.value.machine !== 'memory') return bytes;

  const { texts: _texts, ...body } = fieldsOf(read.value.body);
  return encodePacket({ ...read.value, body });
}

test('texts that did not come with their frames are reported, and fetched after a restart', () => {
  let dropsTexts = true;
  const { mesh, ann } = createThree({
    addComponents(_at, { transport }) {
      const send = transport.send.bind(transport);
      transport.send = (to, bytes, ...more) => send(to, dropsTexts ? withoutTexts(bytes) : bytes, ...more);
      return {};
    },
  });
  for (let n = 0; n < 300; n++) mesh.claim(ann, { text: `Claim ${n}` });
  mesh.run(5_000);
  mesh.crash(1);
  mesh.restart(1);
  expect(mesh.look(1, 'graph')).toMatchObject({ items: [], explain: { missingTexts: 300 } });

  dropsTexts = false;
  mesh.run(60_000);
  for (const at of [1, 2]) expect(mesh.look(at, 'graph')).toEqual(mesh.look(0, 'graph'));
});
