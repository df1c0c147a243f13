/** Votes among nodes of this release and of 0.9.0. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { createAgentKey, defineAgent, startAgents } from '../../client.ts';
import { cardOf } from '../../node/maintenance/node-card.ts';
import { createMeshPeer } from '../../node/runtime/mesh-peer.ts';
import { voteTermsFeature } from '../../protocol/decisions/index.ts';
import { verifyCertificateFile } from '../../server/verify-certificate.ts';
import { verifyVote } from '../../server/verify-vote.ts';
import { bin } from '../harness/command.ts';
import { nodesAsProcesses, untilKnown } from '../harness/nodes.ts';
import { pause } from '../liveness/scene.ts';
import { unpackRelease } from '../package/unpack-release.ts';
import { type Committee, inCommittee } from './committee.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-votes-'));
const olderBin = unpackRelease('0.9.0', join(folder, 'release'));
const older: { createMeshPeer: typeof createMeshPeer; verifyCertificateFile: typeof verifyCertificateFile } =
  {
    ...(await import(join(folder, 'release/node/runtime/mesh-peer.ts'))),
    ...(await import(join(folder, 'release/server/verify-certificate.ts'))),
  };
const { features } = cardOf('node', undefined);
const olderFeatures = features.filter((feature) => feature !== voteTermsFeature);
const bft = { rule: 'byzantine' } as const;

afterAll(() => rmSync(folder, { recursive: true }));

function inMixedCommittee<Value>(
  ballots: string,
  places: readonly number[],
  seed: number,
  play: (committee: Committee) => Promise<Value>,
) {
  const olderNodes = new Set<string>();
  const createPeer: typeof createMeshPeer = (ports, init) => {
    const isOlder = places.includes(Number(init.nodeName.slice(1)));
    if (isOlder) olderNodes.add(ports.transport.self);
    ports.transport.featuresOf = (node) => (olderNodes.has(node) ? olderFeatures : features);
    return (isOlder ? older.createMeshPeer : createMeshPeer)(ports, init);
  };

  return inCommittee(ballots, { seed, createPeer }, (committee) => {
    // The simulated gateway always announces this release's features.
    if (places.includes(0))
      Object.defineProperty(committee.chair.agent, 'nodeFeatures', { value: olderFeatures });
    return play(committee);
  });
}

const slowNoes = 'yes yes yes no no no@20 no@20';
const lastNoes = 'yes yes yes no no no@29 no@29';
const slowQuorum = 'yes yes - yes@5';
const allSlow = 'yes@20 yes@20 yes@20 yes@20';

test.for([
  [lastNoes, [1], 'no'],
  [lastNoes, [1, 2], 'no'],
  [lastNoes, [1, 2, 3], 'no'],
  [allSlow, [1, 2, 3], 'yes'],
  [slowQuorum, [1], 'yes'],
  [slowQuorum, [1, 2], 'yes'],
  [slowNoes, [0], 'no'],
  [allSlow, [0], 'yes'],
  // The miscounts that docs/compatibility.md names.
  [slowQuorum, [1, 2, 3], 'undecided'],
  [lastNoes, [0], 'yes'],
  [slowNoes, [0, 1, 2], 'yes'],
] as const)(
  'the BFT ballots %s with the older nodes %j give %s on every node, and a warning',
  async ([ballots, places, outcome]) => {
    for (const seed of [1, 2, 3])
      await inMixedCommittee(ballots, places, seed, async ({ vote, peers }) => {
        expect(await vote(bft)).toMatchObject({ outcome, warning: expect.stringContaining('0.10.0') });

        await pause(10_000);
        expect(peers.map(({ decisions }) => decisions.list()[0]?.outcome)).toEqual(peers.map(() => outcome));
      });
  },
);

test('a quorum of older nodes does not wait for `machinesMin`', () =>
  inMixedCommittee('yes yes yes yes@6', [1, 2, 3], 1, async ({ vote }) => {
    expect(await vote({ ...bft, machinesMin: 4 })).toMatchObject({ reason: 'too-few-machines' });
  }));

test.for([[[0]], [[1, 2]]] as const)(
  'a plain vote beside the older nodes %j waits as asked, but not for a late joiner',
  ([places]) =>
    inMixedCommittee('yes yes no@6 yes', places, 1, async ({ vote, machines }) => {
      expect(await vote({ timeoutMs: 60_000 })).toMatchObject({ outcome: 'yes', missing: [] });

      machines.freeze(3);
      const voting = vote({ rule: 'two-thirds' });
      await pause(5_000);
      machines.thaw(3);
      expect(await voting).toMatchObject({ reason: 'too-few-joined', missing: ['voter3'] });
    }),
);

test("`tieBreak: false` holds beside older nodes, and is refused on the requester's older node", async () => {
  const tie = ({ vote }: Committee) => vote({ tieBreak: false });
  expect(await inMixedCommittee('yes no', [1], 1, tie)).toMatchObject({ reason: 'tied', missing: [] });
  await expect(inMixedCommittee('yes no', [0], 1, tie)).rejects.toMatchObject({ code: 'AMP-1857' });
});

test('older nodes take part in votes by every rule', () =>
  inMixedCommittee('yes yes yes yes', [1, 2], 1, async ({ vote }) => {
    for (const rule of ['majority', 'two-thirds', 'unanimity', 'approval', 'ranked', 'byzantine'] as const)
      expect(await vote({ rule, tieBreak: false }), rule).toMatchObject({ outcome: 'yes', missing: [] });
  }));

test.for(['majority', 'byzantine'] as const)(
  'a %s vote that 0.9.0 has opened ends after an upgrade of two nodes',
  (rule) => {
    const places = [0, 1, 2, 3];
    return inMixedCommittee('yes no no@9 no@9', places, 1, async ({ vote, crash, world }) => {
      const voting = vote({ rule });
      await pause(2_000);
      for (const place of places.splice(0, 2)) {
        crash(place);
        world.boot(place);
      }

      expect(await voting).toMatchObject({ outcome: 'no', missing: [] });
    });
  },
);

test.for([7, 40, 256])('0.9.0 reads the certificates of %i proven voters', (count) =>
  inCommittee(Array(count).fill('yes').join(' '), {}, async ({ vote, voters, world, peers }) => {
    for (const rule of ['majority', 'byzantine'] as const) {
      const text = JSON.stringify((await vote({ rule, tieBreak: false })).certificate);
      expect(
        verifyCertificateFile(
          text,
          world.agentKeys,
          voters.map(({ did }) => did),
        ).ok,
      ).toBe(true);
      expect(older.verifyCertificateFile(text, world.agentKeys).ok).toBe(true);
    }

    await pause(3_000);
    expect(peers[1]!.decisions.list().map(({ outcome }) => outcome)).toEqual(['yes', 'yes']);
  }),
);

test('real nodes of both releases vote together, and both commands read both certificates', async () => {
  const mesh = nodesAsProcesses();
  onTestFinished(() => mesh.stop());

  async function start(name: string, command: string) {
    const { agentUrl: url, agentToken: token } = await mesh.start({ command });
    const connect = async () => ({ key: await createAgentKey(), nodes: [{ url, token }] });
    const [voter] = await startAgents([defineAgent({ name, onBallot: () => 'yes' })], {
      connect,
      onWarning: () => undefined,
    });
    onTestFinished(() => voter!.stop(0));
    return voter!;
  }

  function verify(command: string, certificate: unknown, ...flags: string[]) {
    const file = join(folder, 'certificate.json');
    writeFileSync(file, JSON.stringify(certificate));
    const { status, stdout } = spawnSync(process.execPath, [
      command,
      'certificate',
      'verify',
      file,
      '--json',
      ...flags,
    ]);
    return { status, ...JSON.parse(String(stdout)) };
  }

  const voters = [await start('new', bin), await start('old', olderBin)] as const;
  for (const { agent } of voters)
    await untilKnown(
      agent,
      voters.map((one) => one.agent),
    );
  const asked = { question: 'Restart?', options: ['yes', 'no'], voters, timeoutMs: 60_000 };
  const expected = ['--voters', voters.map(({ did }) => did).join()];

  const agreed = await voters[0].decide({ ...asked, ...bft });
  expect(agreed).toMatchObject({ outcome: 'yes', warning: expect.stringContaining('Upgrade n1') });
  expect(verifyVote(agreed.certificate, { voters })).toMatchObject({ outcome: 'yes', isProven: true });

  const { certificate: proven } = await voters[0].decide(asked);
  expect(verify(bin, proven, ...expected)).toMatchObject({
    status: 0,
    voters: [{ name: 'new' }, { name: 'old' }],
  });
  expect(verify(olderBin, proven)).toMatchObject({ status: 0 });

  const { certificate: unproven } = await voters[1].decide(asked);
  expect(verify(bin, unproven)).toMatchObject({ status: 0, isProven: false });
  expect(verify(bin, unproven, ...expected)).toMatchObject({ status: 1, code: 'AMP-1852' });
  expect(() => verifyVote(unproven, { voters })).toThrow(expect.objectContaining({ code: 'AMP-1852' }));
});
