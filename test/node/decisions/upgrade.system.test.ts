/** The open votes and the certificates of release 0.9.0 after an upgrade. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { createMeshPeer } from '../../../node/runtime/mesh-peer.ts';
import { verifyVote } from '../../../server/verify-vote.ts';
import { runCommand } from '../../crdt/graph/real-disks.ts';
import { nodesAsProcesses } from '../../harness/nodes.ts';
import { importClient, importPeer, unpackRelease } from '../../package/unpack-release.ts';
import { pause } from '../liveness/scene.ts';
import { inCommittee } from './committee.ts';

const createOlderPeer = await importPeer('0.9.0');
const olderClient = await importClient('0.9.0');
const question = { question: 'Restart?', options: ['yes', 'no'] };

test.for(['majority', 'byzantine'] as const)(
  'a %s vote that 0.9.0 has opened ends after an upgrade',
  (rule) => {
    let isUpgraded = false;
    const createPeer: typeof createMeshPeer = (ports, init) =>
      (isUpgraded ? createMeshPeer : createOlderPeer)(ports, init);

    return inCommittee(
      'yes no no@9 no@9',
      { createPeer, chairClient: olderClient, mayVotersMove: false },
      async ({ vote, crash, world }) => {
        const voting = vote({ rule });
        await pause(2_000);

        isUpgraded = true;
        for (const place of [0, 1, 2, 3]) crash(place);
        const peers = [0, 1, 2, 3].map((place) => world.boot(place));

        expect(await voting).toMatchObject({ outcome: 'no', missing: [] });
        expect(peers[0]!.decisions.list()).toMatchObject([{ outcome: 'no' }]);
      },
    );
  },
);

test('a certificate of 0.9.0 verifies, but proves no voter', async () => {
  const mesh = nodesAsProcesses();
  onTestFinished(() => mesh.stop());
  const node = await mesh.start({ command: unpackRelease('0.9.0', join(mesh.folder, 'release')) });
  const nodes = [{ url: node.agentUrl, token: node.agentToken }];
  const voters = await olderClient.startAgents(
    ['ann', 'ben'].map((name) => olderClient.defineAgent({ name, onBallot: () => 'yes' })),
    { connect: async () => ({ key: await olderClient.createAgentKey(), nodes }) },
  );
  onTestFinished(async () => void (await Promise.all(voters.map((voter) => voter.stop(0)))));

  const { certificate } = await voters[0]!.decide({ ...question, voters });
  const file = join(mesh.folder, 'certificate.json');
  writeFileSync(file, JSON.stringify(certificate));
  const verify = (...flags: string[]) =>
    runCommand(mesh.folder, node, 'certificate', 'verify', file, '--json', ...flags);

  expect(JSON.parse((await verify()).out)).toMatchObject({ outcome: { option: 'yes' }, isProven: false });
  expect((await verify('--voters', voters.map(({ did }) => did).join())).out).toContain('AMP-1852');
  expect(() => verifyVote(certificate, { voters })).toThrow(expect.objectContaining({ code: 'AMP-1852' }));
});
