import { beforeEach, describe, expect, test } from 'vitest';
import type { Did } from '../../../protocol/brand.ts';
import { createSimMesh } from '../../harness/sim-mesh.ts';

const hash = 'a'.repeat(64);
const lifeMs = 120_000;

/** Four nodes; the second and the third name the first as their operator. */
function meet() {
  const operators: Did[] = [];
  const mesh = createSimMesh(4, 1, {}, { 1: { operators }, 2: { operators } });
  operators.push(mesh.peers[0]!.self);
  for (const at of [1, 2]) {
    mesh.crash(at);
    mesh.restart(at);
  }
  mesh.run(1_000);
  const create = (name: string, may = ['ask'], secret = hash) =>
    mesh.peers[0]!.tokens.create({ name, hash: secret, may, expiresAt: mesh.peers[0]!.nowMs() + lifeMs });
  const rightsAt = (at: number) => mesh.peers[at]!.tokens.accessOf(hash)?.may;
  return { mesh, create, rightsAt };
}

describe('a token that an operator made', () => {
  let { mesh, create, rightsAt } = meet();
  beforeEach(() => {
    ({ mesh, create, rightsAt } = meet());
  });

  test('is valid only at nodes that trust that operator', () => {
    expect(create('ci')).toMatchObject({ ok: true });
    mesh.run(500);
    expect([0, 1, 2, 3].map(rightsAt)).toEqual([['ask'], ['ask'], ['ask'], undefined]);
  });

  test('ends by itself, and everywhere when it is revoked', () => {
    create('ci');
    mesh.run(500);
    mesh.peers[0]!.tokens.revoke('ci');
    mesh.run(500);
    expect([0, 1, 2].map(rightsAt)).toEqual([undefined, undefined, undefined]);
    expect(create('ci', ['ask'], 'b'.repeat(64))).toMatchObject({ ok: true });
  });

  test('stays revoked for a node that was away, whatever it remembers', () => {
    create('ci');
    mesh.run(500);
    mesh.crash(2);
    mesh.peers[0]!.tokens.revoke('ci');
    mesh.run(500);
    mesh.restart(2);
    mesh.run(65_000);
    expect([0, 1, 2].map(rightsAt)).toEqual([undefined, undefined, undefined]);
  });

  test('outlives a restart, and ends at its time', () => {
    create('ci');
    mesh.run(500);
    mesh.crash(0);
    mesh.restart(0);
    expect(rightsAt(0)).toEqual(['ask']);
    mesh.run(lifeMs);
    expect([0, 1].map(rightsAt)).toEqual([undefined, undefined]);
    expect(mesh.peers[0]!.tokens.list()).toEqual([]);
  });

  test('has a unique name, and grants only known permissions', () => {
    create('ci', ['ask', 'fly']);
    expect(rightsAt(0)).toEqual(['ask']);
    expect(create('ci')).toMatchObject({ refusal: { code: 'AMP-1213' } });
    expect(mesh.peers[0]!.tokens.revoke('cd')).toMatchObject({ refusal: { code: 'AMP-1214' } });
  });
});
