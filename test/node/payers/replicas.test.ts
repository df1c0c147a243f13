import { expect, test } from 'vitest';
import { defineAgent, defineSkill } from '../../../client.ts';
import { testMesh } from '../../../testing/index.ts';

const write = defineSkill({ name: 'write', description: 'Writes a text', readOnly: true });

test('three replicas share one budget, through a crash and an upgrade', () =>
  testMesh({ seed: 1 }, async (mesh) => {
    const callers: string[] = [];
    const handler = write.handle((_, self) =>
      self.think(async ({ spend }) => {
        callers.push(self.agent.did);
        await self.sleep(1_000);
        spend({ tokens: 5 });
        return 'a text';
      }),
    );
    const writer = defineAgent({ name: 'writer', budget: { calls: 10 }, skills: [handler] });
    const deployment = await mesh.deploy(writer, { replicas: [0, 1, 2] });
    const askAll = (length: number) =>
      Promise.allSettled(Array.from({ length }, () => mesh.user.call(write, 'Go')));

    const first = askAll(6);
    await mesh.sleep(800);
    await deployment.crash({ did: callers[0]! });
    await first;
    await deployment.upgrade(writer);
    const ends = await askAll(30);

    expect(new Set(callers).size).toBeGreaterThan(2);
    expect(callers).toHaveLength(10);
    expect(ends.at(-1)).toMatchObject({
      reason: { message: expect.stringContaining('budget for the day is used up') },
    });
  }));
