import { expect, test } from 'vitest';
import { defineSkill } from '../../../client.ts';
import { teamRecordBucket } from '../../../discovery/learning/index.ts';
import { createMeshPeer } from '../../../node/runtime/mesh-peer.ts';
import { runVirtually } from '../../../testing/virtual-world.ts';
import { pass, startOn } from '../../node/access/server-world.ts';
import { importPeer } from '../../package/unpack-release.ts';

const createOlderPeer = await importPeer('0.10.0');
const appraise = defineSkill({ name: 'appraise', description: 'Appraises an employee' });
const goal = 'Decide whether to dismiss OSPREY';

test('an upgraded node still counts a record with a goal, but neither shows it to others nor passes it on', () => {
  const olderNames = new Set(['n0', 'n1']);
  const createPeer: typeof createMeshPeer = (ports, init) => {
    return (olderNames.has(init.nodeName) ? createOlderPeer : createMeshPeer)(ports, init);
  };

  return runVirtually(
    { nodes: 4, seed: 1, timeLimitMs: 1e7, peers: { createPeer } },
    async ({ world, crash }) => {
      const hasGoal = (place: number) =>
        world.places[place]!.store!.scan(teamRecordBucket, '', '', 9).some(({ value }) =>
          Buffer.from(value).includes('OSPREY'),
        );
      for (const place of [0, 1]) world.boot(place);
      const worker = await startOn(1, { name: 'hr', skills: [appraise.handle(() => 'done')] });
      const chair = await startOn(0, { name: 'chair' });
      await pass(3_000);
      await chair.formCoalition({ goal, parts: { only: appraise.with('') } });
      await pass(5_000);

      async function readExperience(reader: typeof chair, skills: readonly string[]) {
        const { items, explain } = await reader.agent.query('experience', goal, {
          agents: [worker.did],
          skills,
        });
        return [
          explain?.kind,
          Math.round((items[0] as { expectation: { evidence: number } }).expectation.evidence),
        ];
      }

      expect([0, 1].map(hasGoal)).toEqual([true, true]);

      olderNames.clear();
      for (const place of [0, 1]) {
        crash(place);
        world.boot(place);
      }
      const latest = world.boot(3);
      await pass(180_000);
      expect(latest.learning.book.playCount).toBe(0);
      expect(await readExperience(chair, [])).toEqual([goal, 1]);
      expect(await readExperience(worker, [])).toEqual([undefined, 0]);
      expect(await readExperience(worker, ['[skill:appraise]'])).toEqual(['skills: appraise', 1]);

      // A new record's goal outlasts a restart of its requester's node, and is on no other.
      await chair.formCoalition({ goal: 'Plan the HERON budget', parts: { only: appraise.with('') } });
      await pass(5_000);
      crash(0);
      world.boot(0);
      await pass(30_000);
      const { explain } = await chair.agent.query('experience', 'Plan the HERON budget', {
        agents: [worker.did],
      });
      expect([explain?.kind, latest.learning.book.playCount]).toEqual(['Plan the HERON budget', 1]);
    },
  );
});
