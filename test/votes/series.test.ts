import { expect, test } from 'vitest';
import { createMeshPeer } from '../../node/runtime/mesh-peer.ts';
import { keptSpaceMs } from '../../protocol/decisions/index.ts';
import { pause } from '../liveness/scene.ts';
import { type Committee, inCommittee, roundTripMs } from './committee.ts';

const allYes = 'yes yes yes yes';
const background = /^.{0,48}"(beacon|index|probe|roster|memory)"/;

/** Records the packets between nodes, apart from those of an idle mesh. */
function recordPackets() {
  const packets: string[] = [];
  const createPeer: typeof createMeshPeer = (ports, init) => {
    const send = ports.transport.send.bind(ports.transport);
    ports.transport.send = (node, bytes) => {
      const text = Buffer.from(bytes).toString();
      if (!background.test(text)) packets.push(text);
      send(node, bytes);
    };
    return createMeshPeer(ports, init);
  };
  return { packets, createPeer };
}

const countOpenSpaces = ({ peers }: Committee) =>
  [...peers[1]!.spaces.records()].filter(({ closed }) => !closed).length;

test('a repeated vote takes one round trip and at most 25 packets, and asks each voter again', () => {
  const { packets, createPeer } = recordPackets();
  return inCommittee(allYes, { createPeer }, async ({ vote, asked }) => {
    await vote();
    await vote();
    await pause(10_000);
    packets.length = 0;

    for (let count = 0; count < 4; count++) {
      expect((await vote()).ms).toBeLessThan(1.5 * roundTripMs);
      await pause(2_000);
    }
    expect(packets.length / 4).toBeLessThanOrEqual(25);
    expect(asked).toHaveLength(6 * 4);
  });
});

test('each member of a committee announces its decision once, and digests share packets', () => {
  const { packets, createPeer } = recordPackets();
  return inCommittee(allYes, { createPeer }, async ({ vote }) => {
    await Promise.all([vote({ rule: 'byzantine' }), vote()]);
    await pause(10_000);

    const bodies = packets.map((text) => JSON.parse(text).body);
    expect(bodies.filter((body) => body?.message?.certificate?.kind === 'decision')).toHaveLength(4 * 3);
    expect(bodies.some((body) => body?.digests?.length === 2)).toBe(true);
  });
});

test.for([
  ['freeze', { rule: 'majority', timeoutMs: 60_000 }, { outcome: 'yes' }],
  ['crash', { rule: 'byzantine' }, { outcome: 'yes' }],
  ['crash', { rule: 'unanimity' }, { reason: 'too-few-joined', silentMachines: ['n3'] }],
] as const)('just after a %s, a repeated vote with %j ends within 3.1 s', ([fault, init, expected]) =>
  inCommittee(allYes, {}, async ({ vote, machines }) => {
    await vote(init);
    await vote(init);
    machines[fault](3);

    const result = await vote(init);
    expect(result).toMatchObject({ ...expected, missing: ['voter3'] });
    expect(result.ms).toBeLessThanOrEqual(3_100);
  }),
);

test('a voter that has just moved to another node still votes', () =>
  inCommittee('yes yes yes', {}, async ({ vote, crash }) => {
    await vote();
    await vote();
    crash(2);

    expect(await vote({ rule: 'unanimity' })).toMatchObject({ outcome: 'yes' });
  }));

test('the node dissolves the kept space of a requester that is gone', () =>
  inCommittee('yes yes', { nodes: 2 }, async (committee) => {
    await committee.vote();
    await committee.vote();
    committee.chair.agent.close();

    await pause(1_000);
    expect(countOpenSpaces(committee)).toBe(1);
    await pause(keptSpaceMs);
    expect(countOpenSpaces(committee)).toBe(0);
  }));

test('a full space is replaced while votes go on', () =>
  inCommittee('yes yes', { nodes: 2 }, async (committee) => {
    for (let count = 0; count < 18; count++) await Promise.all([1, 2, 3, 4].map(() => committee.vote()));
    await pause(1_000);

    expect([committee.peers[1]!.spaces.count, countOpenSpaces(committee)]).toEqual([5, 1]);
  }));

test('a voter that reads its messages is invited to each vote', () =>
  inCommittee('yes', { nodes: 1 }, async ({ vote, start }) => {
    const types: string[] = [];
    const reader = await start(0, {
      name: 'reader',
      onBallot: () => 'yes',
      onMessage: ({ type }) => types.push(type),
    });
    for (let count = 0; count < 3; count++) await vote({ voters: [reader] });

    expect(types.filter((type) => type === 'invite')).toHaveLength(3);
  }));
