/** Votes without a space, and the cases that need one. */
import { expect, test } from 'vitest';
import { createMeshPeer } from '../../../node/runtime/mesh-peer.ts';
import { ballotBucket } from '../../../protocol/decisions/index.ts';
import { pause } from '../liveness/scene.ts';
import { type Committee, inCommittee, roundTripMs } from './committee.ts';

const allYes = 'yes yes yes yes';
const background = /^.{0,48}"(attachments|beacon|index|probe|roster|memory)"/;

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

const countSpaces = ({ peers }: Committee) => peers[0]!.spaces.count;
const listOutcomes = ({ world }: Committee) =>
  world.places.map(({ peer }) => peer!.decisions.list().map(({ outcome }) => outcome));

test('a first vote takes two round trips, and a later one of any jury one, without a space', () => {
  const { packets, createPeer } = recordPackets();
  return inCommittee(allYes, { createPeer }, async (committee) => {
    const { vote, voters, asked } = committee;
    expect((await vote()).ms).toBeLessThan(2.5 * roundTripMs);
    await pause(600_000);
    packets.length = 0;

    expect((await vote({ voters: voters.slice(1) })).ms).toBeLessThan(1.5 * roundTripMs);
    await pause(10_000);
    expect(packets.map((text) => JSON.parse(text).body?.kind)).toEqual(
      ['opening', 'ballot', 'outcome'].flatMap((kind) => [kind, kind, kind]),
    );
    expect([asked.length, countSpaces(committee)]).toEqual([4 + 3, 0]);
    expect(listOutcomes(committee)).toEqual(Array(4).fill(['yes', 'yes']));
  });
});

test('each member of a committee announces its decision once', () => {
  const { packets, createPeer } = recordPackets();
  return inCommittee(allYes, { createPeer }, async (committee) => {
    await committee.vote({ rule: 'byzantine' });
    await pause(10_000);

    const bodies = packets.map((text) => JSON.parse(text).body);
    expect(bodies.filter((body) => body?.message?.certificate?.kind === 'decision')).toHaveLength(4 * 3);
    expect(countSpaces(committee)).toBe(0);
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

test('a small BFT committee leaves out a machine that has just failed', () =>
  inCommittee('yes yes yes', {}, async ({ vote, machines }) => {
    await vote({ rule: 'byzantine' });
    machines.freeze(2);

    expect(await vote({ rule: 'byzantine' })).toMatchObject({ outcome: 'yes', missing: ['voter2'] });
  }));

test.for([
  ['the requester', 0, 30],
  ['the requester', 0, 1_200],
  ['a voter', 1, 30],
  ['a voter', 1, 1_200],
] as const)('the node of %s (%i) restarts after %i ms, and each handler runs once', ([, node, atMs]) =>
  inCommittee('yes@1 yes@2 yes@1', { nodes: 3, mayVotersMove: false }, async (committee) => {
    const { vote, crash, world, asked } = committee;
    await vote();
    const voting = vote({ rule: 'unanimity' });
    await pause(atMs);
    crash(node);
    await pause(1_500);
    world.boot(node);

    expect(await voting).toMatchObject({ outcome: 'yes', missing: [] });
    expect(asked).toHaveLength(2 * 3);
  }),
);

test.for(['majority', 'byzantine'] as const)('a restart keeps the certificate of a %s vote whole', (rule) =>
  inCommittee(allYes, {}, async ({ vote, crash, world, peers }) => {
    const { certificate } = await vote({ rule });
    await pause(1_000);

    for (const node of [0, 1]) {
      const before = peers[node]!.decisions.list();
      crash(node);
      expect(world.boot(node).decisions.list()).toEqual(before);
    }
    expect(world.places[0]!.peer!.decisions.list()).toMatchObject([{ certificate }]);
  }),
);

test('a counted ballot is stored only in the outcome, and is still listed after a restart', () =>
  inCommittee(allYes, {}, async ({ vote, crash, world, peers }) => {
    await vote();
    await pause(1_000);
    const { decision } = peers[1]!.decisions.list()[0]!;
    const voters = peers[1]!.decisions.listVoters(decision);

    expect(world.places.flatMap(({ store }) => store!.scan(ballotBucket, '', '', 10))).toEqual([]);
    crash(1);
    expect(world.boot(1).decisions.listVoters(decision)).toEqual(voters);
    expect(voters.map(({ choice }) => choice)).toEqual(Array(4).fill(['yes']));
  }));

test('a node that was down until long after the deadline still gets the outcome', () =>
  inCommittee('yes@2 yes yes@2', { nodes: 3, mayVotersMove: false }, async (committee) => {
    const voting = committee.vote();
    await pause(1_000);
    committee.crash(1);
    expect(await voting).toMatchObject({ outcome: 'yes', missing: [] });

    await pause(120_000);
    committee.world.boot(1);
    await pause(5_000);
    expect(listOutcomes(committee)).toEqual([['yes'], ['yes'], ['yes']]);
  }));

test('a voter that has left is absent, and the next vote invites it', () =>
  inCommittee('yes yes yes', { nodes: 3 }, async (committee) => {
    const { vote, voters } = committee;
    await vote();
    voters[2]!.agent.close();

    const first = await vote({ timeoutMs: 60_000 });
    expect(first).toMatchObject({ outcome: 'yes', missing: ['voter2'], seconds: 3 });
    expect(countSpaces(committee)).toBe(0);
    await vote();
    expect(countSpaces(committee)).toBe(1);
  }));

test('a voter that is stopping gets no further vote without an invitation', () =>
  inCommittee('yes yes', { nodes: 2 }, async (committee) => {
    const { vote, voters, peers } = committee;
    await vote();
    peers[1]!.calls.drain(peers[1]!.local.get(voters[1]!.did)!);

    expect([(await vote()).outcome, countSpaces(committee)]).toEqual(['yes', 0]);
    expect([(await vote()).outcome, countSpaces(committee)]).toEqual(['yes', 1]);
  }));

test('a node asks no agent that has not consented, whatever the requester’s node believes', () =>
  inCommittee('yes yes', { nodes: 2 }, async ({ vote, voters, peers, asked }) => {
    await vote();
    peers[1]!.local.get(voters[1]!.did)!.link!.takesDirectVotes = false;

    await expect(vote({ timeoutMs: 5_000 })).rejects.toMatchObject({ facts: { absent: [voters[1]!.did] } });
    expect(asked).toEqual(['voter0', 'voter1', 'voter0']);
  }));

test('a voter that reads its messages is invited to each vote, whose space then ends', () =>
  inCommittee('yes', { nodes: 2 }, async ({ vote, voters, start, peers }) => {
    const types: string[] = [];
    const reader = await start(1, {
      name: 'reader',
      onBallot: () => 'yes',
      onMessage: ({ type }) => types.push(type),
    });
    await pause(3_000);
    for (let count = 0; count < 3; count++) await vote({ voters: [...voters, reader] });

    expect(types.filter((type) => type === 'invite')).toHaveLength(3);
    expect([...peers[0]!.spaces.records()].map(({ closed }) => closed)).toEqual([true, true, true]);
  }));

test.for([
  ['invite', 'n0', 1],
  ['ballot', 'n0', 1],
  ['accept', 'n1', 1],
  ['accept', 'n1, after a first vote', 0],
] as const)('the gate %s of %s holds the vote', ([gate, where, spaceCount]) => {
  const gates: string[] = [];
  const createPeer: typeof createMeshPeer = (ports, init) =>
    createMeshPeer(ports, where.startsWith(init.nodeName) ? { ...init, gates } : init);

  return inCommittee('- yes', { nodes: 2, createPeer }, async (committee) => {
    const { approvals } = committee.peers[Number(where[1])]!;
    const vote = () => committee.vote({ voters: ['voter1'] });
    async function approveVote() {
      const voting = vote();
      await pause(10_000);
      const waiting = approvals.list().filter(({ answer }) => answer === undefined);
      expect(waiting).toMatchObject([{ opinions: { action: gate } }]);
      approvals.answer(waiting[0]!.id, { verdict: 'approve' });
      expect(await voting).toMatchObject({ outcome: 'yes', seconds: 10 });
    }

    if (spaceCount === 0) await vote();
    gates.push(gate);
    await approveVote();
    await approveVote();
    expect(countSpaces(committee)).toBe(spaceCount + 1);
  });
});

test('the voters see a vote’s events, and their neighbours do not', () =>
  inCommittee('yes yes', { nodes: 2 }, async ({ vote, voters, start }) => {
    const kinds: string[][] = [[], []];
    for (const [at, { agent }] of [voters[1]!, await start(1, { name: 'neighbour' })].entries()) {
      agent.subscribe({ topic: 'events' }, ({ kind, decision }) => decision && kinds[at]!.push(String(kind)));
    }
    await pause(100);
    await vote();
    await pause(1_000);

    expect(kinds).toEqual([['decision-opened', 'ballot-cast', 'decided'], []]);
  }));

test('a vote expires with the rest of a node’s history', () =>
  inCommittee('yes yes', { nodes: 2 }, async (committee) => {
    await committee.vote({ timeoutMs: 5_000 });
    await pause(10_000);
    await committee.vote();
    await pause(1_000);

    committee.peers[1]!.decisions.expire(Date.now());
    expect(listOutcomes(committee).map(({ length }) => length)).toEqual([2, 1]);
  }));
