import { beforeEach, expect, test, vi } from 'vitest';
import { type AgentDefinition, defineAgent } from '../../../client.ts';
import { createMeshPeer } from '../../../node/runtime/mesh-peer.ts';
import { RandomStream } from '../../../sim/clock/random.ts';
import { type TestMesh, testMesh } from '../../../testing/index.ts';
import { partial } from '../../harness/partial.ts';
import { importPeer } from '../../package/unpack-release.ts';
import { isLong, readFirstSeed } from '../../tiers.ts';
import { pause } from '../liveness/scene.ts';
import { inCommittee } from './committee.ts';
import { compareWithPaper, type HeldVote } from './count-on-paper.ts';
import { drawScene, type Scene, votesPerScene } from './draw-vote.ts';

const sceneCount = Number(process.env.VOTE_CASES ?? (isLong ? 5_000 : 60)) / votesPerScene;

beforeEach(() => void vi.spyOn(console, 'warn').mockReturnValue());

/** The question of a vote is its position. */
async function hold(
  mesh: Pick<TestMesh, 'addresses' | 'user' | 'start' | 'startOn' | 'deploy' | 'crash' | 'freeze'>,
  scene: Scene,
  onStart?: () => Promise<void>,
): Promise<HeldVote[]> {
  const { timeoutMs, loss, votes } = scene;
  const machines = new Map<string, number>();
  const seen = votes.map((): { asked: Record<string, number[]>; tieMachine?: number } => ({ asked: {} }));
  let startedAt = 0;

  async function start({ name, machines: replicas }: Scene['agents'][number], position: number) {
    const voter = defineAgent({
      name,
      async onBallot({ question, rule, options }, { did }) {
        if (question === 'Earlier') return 'b';

        const { choice, atMs } = votes[Number(question)]!.voters[position]!;
        const own = seen[Number(question)]!;
        if (rule === 'tie') {
          own.tieMachine = machines.get(did)!;
          await pause(atMs < scene.deadlineMs ? atMs / 2 : 0);
          return options[0];
        }

        own.asked[name] = [...(own.asked[name] ?? []), machines.get(did)!];
        await pause(Math.max(0, startedAt + atMs - Date.now()));
        return choice;
      },
    });

    const isReplicated = replicas.length > 1;
    const started = isReplicated
      ? (await mesh.deploy(voter, { replicas })).replicas
      : await mesh.startOn(replicas[0]!, voter);
    for (const [at, { did }] of started.entries()) machines.set(did, replicas[at]!);
    return isReplicated ? name : started[0]!;
  }

  const witnesses = mesh.addresses.map((_, at) => defineAgent({ name: `witness${at}` }));
  const [voters] = await Promise.all([Promise.all(scene.agents.map(start)), mesh.start(...witnesses)]);
  for (const rule of scene.earlierRules) {
    await mesh.user.decide({ question: 'Earlier', options: ['a', 'b'], voters, rule });
  }

  async function decide(vote: Scene['votes'][number], at: number): Promise<HeldVote> {
    const init = { ...vote, voters, question: String(at), ...(timeoutMs && { timeoutMs }) };
    const { outcome, reason, ballots } = await mesh.user.decide(init).catch((error) => {
      if (error.facts?.absent === undefined) throw error;
      return { outcome: 'undecided', reason: 'not-held', ballots: {} };
    });
    return { outcome, reason, ballots, ...structuredClone(seen[at]!) };
  }

  const losing = loss && pause(Math.max(0, loss.atMs)).then(() => mesh[loss.kind](loss.machine));
  await pause(Math.max(0, -(loss?.atMs ?? 0)));

  startedAt = Date.now();
  const [results] = await Promise.all([Promise.all(votes.map(decide)), onStart?.()]);
  await losing;
  return results;
}

test('a second round with another replica drops no ballot of the lost machine', async () => {
  const scene = drawScene(1_239);
  const results = await testMesh({ nodes: scene.machineCount, seed: scene.seed }, (mesh) =>
    hold(mesh, scene),
  );
  expect(compareWithPaper(scene, results)).toEqual([]);
});

test('a vote equals a count on paper of the ballots that were cast in time', async () => {
  const ends: Record<string, number> = {};

  for (let seed = readFirstSeed(1); seed < readFirstSeed(1) + sceneCount; seed++) {
    const scene = drawScene(seed);
    const results = await testMesh({ nodes: scene.machineCount, seed }, (mesh) => hold(mesh, scene));
    expect.soft(compareWithPaper(scene, results)).toEqual([]);

    for (const end of results.map(({ reason }) => reason ?? 'decided')) ends[end] = (ends[end] ?? 0) + 1;
  }
  if (isLong) console.log(ends);
});

const createOlderPeer = await importPeer('0.13.0');

/** Holds a scene's votes without replicas and lost machines, but with one of these troubles on one node. */
function holdInTrouble(trouble: 'an older node' | 'a gate' | 'a restart', drawn: Scene) {
  const atHome = <Agent extends { readonly machines: readonly number[] }>(agent: Agent) => ({
    ...agent,
    machines: agent.machines.slice(0, 1),
  });
  const votes = drawn.votes.map((vote) => ({ ...vote, voters: vote.voters.map(atHome) }));
  const scene = { ...drawn, loss: undefined, agents: drawn.agents.map(atHome), votes };

  const random = RandomStream.fromSeed(scene.seed);
  const node = random.below(scene.machineCount);
  const gates: string[] = [];
  const createPeer: typeof createMeshPeer = (ports, init) => {
    if (init.nodeName !== `n${node}`) return createMeshPeer(ports, init);
    return (trouble === 'an older node' ? createOlderPeer : createMeshPeer)(ports, { ...init, gates });
  };

  const init = { nodes: scene.machineCount, seed: scene.seed, createPeer, mayVotersMove: false };
  return inCommittee('', init, async ({ chair, start, crash, world, peers }) => {
    async function startOn(place: number, agent: AgentDefinition) {
      const running = await start(place, agent);
      await pause(3_000);
      return [running];
    }

    async function restart(): Promise<void> {
      await pause(random.below(random.chance(0.5) ? 150 : 2_000));
      crash(node);
      await pause(500);
      world.boot(node);
    }

    function approveAll(): void {
      const { approvals } = peers[node]!;
      for (const { id, answer } of approvals.list()) {
        if (!answer) approvals.answer(id, { verdict: 'approve' });
      }
    }

    async function begin(): Promise<void> {
      if (trouble === 'a restart') return restart();
      if (trouble !== 'a gate') return;
      // At most 100 messages of one agent can wait.
      const requesterGate = scene.agents.length * votesPerScene < 100 ? 'invite' : 'ballot';
      gates.push(node === 0 && random.chance(0.5) ? requesterGate : 'accept');
      setInterval(approveAll, 10);
    }

    const mesh = {
      addresses: peers,
      user: chair,
      startOn,
      start: (...agents: AgentDefinition[]) => Promise.all(agents.map((agent, at) => startOn(at, agent))),
    };
    return compareWithPaper(scene, await hold(partial(mesh), scene, begin));
  });
}

test.for(['an older node', 'a gate', 'a restart'] as const)('with %s, it still does', async (trouble) => {
  for (let seed = readFirstSeed(1); seed < readFirstSeed(1) + sceneCount; seed++) {
    expect.soft(await holdInTrouble(trouble, drawScene(seed))).toEqual([]);
  }
});
