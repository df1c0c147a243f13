/** BFT votes in committees on both sides of the size from which certificates leave out their value. */
import { describe, expect, test } from 'vitest';
import type { VoteFault } from '../../../node/runtime/decisions/consensus-service.ts';
import { type ConsensusMessage, faultMax } from '../../../protocol/consensus/index.ts';
import { verifyCertificateFile } from '../../../server/verify-certificate.ts';
import { RandomStream } from '../../../sim/clock/random.ts';
import { importPeer } from '../../package/unpack-release.ts';
import { isLong, readFirstSeed } from '../../tiers.ts';
import { compareWithPaper, type HeldVote } from '../decisions/count-on-paper.ts';
import { drawScene } from '../decisions/draw-vote.ts';
import { pause } from '../liveness/scene.ts';
import { onLargeMesh, range } from './large-mesh.ts';

const previous = await importPeer('0.13.0');
const seeds = range(isLong ? 3 : 1, (at) => readFirstSeed(1) + at);
const meshes = (isLong ? [4, 10, 31] : [4, 10]).flatMap((nodes) => [
  { nodes, releases: 'one release', createOdd: undefined },
  { nodes, releases: 'half on 0.13.0', createOdd: previous },
]);

function withoutValue(message: ConsensusMessage): ConsensusMessage {
  return message.type === 'certificate' ? { ...message, proposed: undefined } : message;
}

/** Each liar is made for a committee of this size. */
const liars: Record<string, (size: number) => VoteFault> = {
  'say nothing': () => () => undefined,
  'tell half the members nil':
    () =>
    ({ toIndex, message, sign }) => {
      if (message.type !== 'vote' || toIndex % 2 === 0) return message;
      const { sig: _, ...vote } = message.vote;
      return { type: 'vote', vote: sign({ ...vote, value: null, validRound: -1 }) };
    },
  // The others then need the value from an honest member's certificate.
  'give their value to a bare quorum':
    (size) =>
    ({ toIndex, message }) =>
      message.type === 'proposal' && toIndex >= size - faultMax(size) ? undefined : withoutValue(message),
  'let only one member lock':
    (size) =>
    ({ toIndex, message }) => {
      if (message.type === 'proposal') return toIndex < size - faultMax(size) ? message : undefined;
      return toIndex === 0 ? withoutValue(message) : undefined;
    },
};

describe.for(meshes)('a committee of $nodes, $releases', ({ nodes, createOdd }) => {
  test.for(seeds)('equals a count on paper (seed %i)', async (seed) => {
    const drawn = drawScene(seed);
    const random = RandomStream.fromSeed(seed);
    const agents = range(nodes + 9, (at) => ({ name: `voter${at}`, machines: [at % nodes] }));
    const votes = drawn.votes.slice(0, nodes > 10 ? 2 : 4).map((vote, at) => ({
      ...vote,
      ...(at % 2 === 0 && { rule: 'byzantine' as const }),
      voters: agents.map((agent) => ({
        ...agent,
        choice: random.chance(0.1)
          ? []
          : [vote.options[random.chance(0.3) ? 0 : random.below(vote.options.length)]!],
        atMs: random.chance(0.3) ? 1_100 + random.below(6_000) : random.below(300),
      })),
    }));
    const loss = { kind: 'crash', machine: 1 + (seed % (nodes - 1)), atMs: 700 } as const;
    const scene = {
      ...drawn,
      machineCount: nodes,
      timeoutMs: 15_000,
      deadlineMs: 15_000,
      loss,
      agents,
      votes,
    };

    const results = await onLargeMesh({ nodes, seed, createOdd }, async (mesh) => {
      const seen = votes.map((): { asked: Record<string, number[]>; tieMachine?: number } => ({ asked: {} }));
      let startedAt = 0;
      const voters = await mesh.start(
        agents.map(({ name, machines }, position) => ({
          name,
          async onBallot({ question, rule, options }) {
            const own = seen[Number(question)]!;
            if (rule === 'tie') own.tieMachine = machines[0]!;
            if (rule === 'tie') return options[0];

            const { choice, atMs } = votes[Number(question)]!.voters[position]!;
            own.asked[name] = machines;
            await pause(Math.max(0, startedAt + atMs - Date.now()));
            return choice;
          },
        })),
      );

      startedAt = Date.now();
      void pause(loss.atMs).then(() => mesh.machines.crash(loss.machine));
      return Promise.all(
        votes.map(async (vote, at): Promise<HeldVote> => {
          const init = { ...vote, voters, question: String(at), timeoutMs: scene.timeoutMs };
          return { ...(await mesh.user.decide(init)), ...seen[at]! };
        }),
      );
    });
    expect(compareWithPaper(scene, results)).toEqual([]);
  });

  test.for(Object.keys(liars))('decides on every honest node if a third %s', async (kind) => {
    for (const seed of seeds) {
      const liar = liars[kind]!(nodes);
      const faulty = new Set<number>();
      const settingsOf = (node: number): { voteFault: VoteFault } => ({
        voteFault(facts) {
          // The first proposers are the liars, apart from the requester's node.
          const mayTurn = node !== 0 && faulty.size < faultMax(nodes);
          if (mayTurn && (facts.message.type === 'proposal' || faulty.size > 0)) faulty.add(node);
          return faulty.has(node) ? liar(facts) : facts.message;
        },
      });

      await onLargeMesh({ nodes, seed, createOdd, settingsOf }, async ({ start, user, peers, world }) => {
        const voters = await start(
          range(nodes, (at) => ({ name: `w${at}`, onBallot: () => (at % 4 === 3 ? 'no' : 'yes') })),
        );
        // The proposer differs between votes, and the requester's node never lies.
        do {
          const result = await user.decide({
            question: 'Go?',
            options: ['yes', 'no'],
            voters,
            rule: 'byzantine',
          });
          expect(result.outcome).toBe('yes');
        } while (faulty.size === 0);
        await pause(5_000);

        expect(faulty.size).toBe(faultMax(nodes));
        for (const { decisions, events } of peers.filter((_, node) => !faulty.has(node))) {
          const found = decisions.find(decisions.list()[0]!.decision);
          expect(found?.outcome).toBe('yes');
          expect(verifyCertificateFile(JSON.stringify(found!.certificate), world.agentKeys).ok).toBe(true);

          const accused = events.since(0, 100).filter((event) => event.kind === 'lie-proved');
          for (const { culprit } of accused) {
            expect(faulty).toContain(voters.findIndex(({ did }) => did === culprit));
          }
        }
      });
    }
  });
});
