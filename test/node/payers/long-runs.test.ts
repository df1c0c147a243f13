import { expect, test } from 'vitest';
import { readWorkScope } from '../../../client/internal.ts';
import { defineAgent, defineSkill } from '../../../client.ts';
import { testMesh } from '../../../testing/index.ts';

const hourMs = 3_600_000;
const brood = defineSkill({ name: 'brood', description: 'Works for hours', state: { name: 'nest' } });

test('a stored run has a short, valid pass after a wait, and after more than an hour of work', () =>
  testMesh({ nodes: 1, seed: 1, timeLimitMs: 72 * hourMs }, async (mesh) => {
    const seen: { run: string | undefined; leftMs: number }[] = [];
    function look(): void {
      const [, run, expiry] = readWorkScope()!.terms!.payer!.pass.split('/');
      seen.push({ run, leftMs: Number(expiry) - Date.now() });
    }

    const handler = brood.handle(async (_, self) => {
      await self.step('before', look);
      await self.sleep(hourMs / 6);
      await self.step('after', async () => {
        look();
        await new Promise((done) => setTimeout(done, 1.2 * hourMs));
        look();
      });
      return 'hatched';
    });
    await mesh.deploy(defineAgent({ name: 'hen', skills: [handler] }), { replicas: [0] });
    await mesh.user.call(brood, 'Go', { key: 'k', timeoutMs: 72 * hourMs });

    expect(seen).toHaveLength(3);
    expect(new Set(seen.map(({ run }) => run)).size).toBe(1);
    for (const { leftMs } of seen) expect(leftMs / hourMs).toSatisfy((left) => left > 0.5 && left < 1.2);
  }));
