/** Voters with scripted ballots on simulated nodes. */
import type { VoteInit } from '../../../client/define/types.ts';
import {
  type AgentDefinition,
  createAgentKey,
  defineAgent,
  type RunningAgent,
  startAgents,
} from '../../../client.ts';
import { createMeshPeer } from '../../../node/runtime/mesh-peer.ts';
import { addressOfPlace } from '../../../sim/programs/virtual-network.ts';
import { runVirtually, type VirtualWorld } from '../../../testing/virtual-world.ts';
import { pause } from '../liveness/scene.ts';

const thisClient = { defineAgent, startAgents };
type Client = typeof thisClient;

export interface CommitteeInit {
  readonly nodes?: number;
  readonly seed?: number;
  readonly createPeer?: typeof createMeshPeer;
  /** Whether a voter that loses its node goes to the next. @default true */
  readonly mayVotersMove?: boolean;
  /** The library of the requester. */
  readonly chairClient?: Client;
}

export type Committee = Awaited<ReturnType<typeof startCommittee>>;

const link = { latency: { kind: 'constant', ms: 20 } } as const;
export const roundTripMs = 2 * link.latency.ms;

/**
 * The requester is on node 0, and the voters are on the nodes 0, 1, 2, … in turn.
 * @param ballots such as `yes no@20 -`: an option or an abstention, and the seconds that it takes
 */
export function inCommittee<Value>(
  ballots: string,
  init: CommitteeInit,
  play: (committee: Committee) => Promise<Value>,
) {
  const { nodes = 4, seed = 1, createPeer = createMeshPeer } = init;
  return runVirtually({ nodes, seed, link, timeLimitMs: 1e6, peers: { createPeer } }, async (virtual) =>
    play(await startCommittee(virtual, ballots, init)),
  );
}

async function startCommittee(
  virtual: VirtualWorld,
  ballots: string,
  { chairClient, mayVotersMove = true }: CommitteeInit,
) {
  const { world, runOn } = virtual;
  const peers = world.places.map(({ index }) => world.boot(index));
  const asked: string[] = [];

  async function start(
    node: number,
    definition: AgentDefinition,
    mayMove = mayVotersMove,
    client = thisClient,
  ): Promise<RunningAgent> {
    const nodes = (mayMove ? [node, (node + 1) % peers.length] : [node]).map((place) =>
      addressOfPlace(place),
    );
    const connect = async () => ({ key: await createAgentKey(), nodes });
    const [agent] = await runOn(node, () =>
      client.startAgents([client.defineAgent(definition)], { connect, onWarning: () => undefined }),
    );
    return agent!;
  }

  function startVoter(ballot: string, at: number) {
    const [choice, seconds = 0] = ballot.split('@');
    return start(at % peers.length, {
      name: `voter${at}`,
      async onBallot(_, { name }) {
        asked.push(name);
        await pause(1_000 * Number(seconds));
        return choice === '-' ? undefined : choice;
      },
    });
  }

  const chair = await start(0, { name: 'chair' }, false, chairClient);
  const voters = await Promise.all(ballots.split(' ').filter(Boolean).map(startVoter));
  await pause(3_000);

  async function vote(init: Partial<VoteInit<string>> = {}) {
    const startedAt = Date.now();
    const result = await chair.decide({ question: 'Restart?', options: ['yes', 'no'], voters, ...init });
    const ms = Date.now() - startedAt;
    return { ...result, ms, seconds: Math.floor(ms / 1_000) };
  }

  return { ...virtual, peers, chair, voters, asked, start, vote };
}
