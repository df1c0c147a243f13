import { expect, test } from 'vitest';
import { defineAgent, defineSkill, searchTools } from '../../../index.ts';
import { testMesh } from '../../../testing/index.ts';

test('a search for a tool’s name returns it first, although 60 other descriptions fit better', () =>
  testMesh({ nodes: 1 }, async (mesh) => {
    const handle = (name: string, description: string) => defineSkill({ name, description }).handle(() => '');
    const vague = handle(
      'create_order',
      'Works on one entry of the shop. Every use is written to the audit log.',
    );
    await mesh.start(defineAgent({ name: 'shop', skills: [vague] }));
    for (const name of ['north', 'south', 'west']) {
      const skills = Array.from({ length: 20 }, (_, at) => handle(`create_order_${at}`, 'Create an order'));
      await mesh.start(defineAgent({ name, skills }));
    }
    await mesh.sleep(3_000);

    const ids = (await searchTools(mesh.user.agent, 'create_order')).map(({ id }) => id);
    expect([ids[0], new Set(ids).size]).toEqual(['shop/create_order', 5]);
  }));
