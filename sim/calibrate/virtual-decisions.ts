/**
 * Simulates the decisions of a calibration plan on full peers, with the same links, agents and failures as the real
 * run.
 */
import { createMeshPeer } from '../../node/runtime/mesh-peer.ts';
import type { SpaceId } from '../../protocol/brand.ts';
import { createMessageId } from '../../protocol/message-id.ts';
import {
  answerAsMember,
  askerOf,
  countDecisions,
  crashingMember,
  type DecisionPlan,
  type DecisionSituation,
  decisionLimitMs,
  decisionSituations,
  type HeardDecision,
  newsLimitMs,
  questionOf,
  readDecision,
  silenceFirstProposer,
  warmUpCount,
} from '../live/index.ts';
import { PeerWorld } from '../peers/index.ts';

/** Time for the peers to start, connect and join. It is generous because virtual time is cheap. */
const bootMs = 3_000;
const gatherMs = 10_000;
const lookMs = 20;

interface Asked {
  readonly situation: DecisionSituation;
  readonly atMs: number;
}

/**
 * Proposers depend on random ids, as on real nodes, so only distributions are comparable.
 *
 * @param scale multiplies the number of decisions, for smoother distributions
 */
export function runVirtualDecisions(plan: DecisionPlan, scale: number): readonly HeardDecision[] {
  const asked = new Map<string, Asked>();
  const heard: HeardDecision[] = [];
  const crashing = crashingMember(plan);
  let isSilent = false;
  let heardCount = 0;
  const world: PeerWorld = new PeerWorld({
    seed: plan.seed,
    peerCount: plan.memberCount,
    link: plan.link,
    createPeer: (components, init) =>
      createMeshPeer(components, { ...init, voteFault: silenceFirstProposer(() => isSilent) }),
    behaviour: (member) => ({
      on: (message, { send }) =>
        answerAsMember(message, { send, decided: (decision, file) => note(member, decision, file) }),
    }),
  });
  function note(member: number, decision: string, file: unknown): void {
    heardCount++;
    const question = asked.get(decision);
    if (question === undefined) return;
    const { rounds, firstProposer } = readDecision(world.agentKeys, file);
    const { situation, atMs } = question;
    const isProposerDown =
      situation === 'one crashed' && firstProposer === (world.places[crashing]!.node as string);
    heard.push({ situation, decision, member, tookMs: world.nowMs - atMs, rounds, isProposerDown });
  }
  const draw = world.random.split('decisions');
  const createId = () => createMessageId(world.nowMs, { bytes: (count) => draw.bytes(count) });
  const space = createId();
  const ask = (number: number, situation: DecisionSituation | undefined) => {
    const decision = createId();
    if (situation !== undefined) asked.set(decision, { situation, atMs: world.nowMs });
    world.agents[askerOf(plan, number)]!.send(questionOf(space, decision, world.nowMs));
    heardCount = 0;
  };
  const untilAllHeard = () => {
    const runningCount = world.places.filter(({ peer }) => peer !== undefined).length;
    const endMs = world.nowMs + decisionLimitMs + newsLimitMs;
    while (heardCount < runningCount && world.nowMs < endMs) world.run(lookMs);
  };

  for (const { index } of world.places) {
    world.boot(index);
    world.join(index);
  }
  world.run(bootMs);
  const [owner, ...others] = world.agents;
  for (const other of others) owner!.send({ type: 'invite', to: other.did, space, goal: 'decide together' });
  world.run(gatherMs);
  checkGathered(world, space);
  for (let i = 0; i < warmUpCount; i++) {
    ask(i, undefined);
    untilAllHeard();
  }
  for (const situation of decisionSituations) {
    isSilent = situation === 'first proposer silent';
    if (situation === 'one crashed') world.crash(crashing);
    for (let i = 0; i < countDecisions(plan, situation) * scale; i++) {
      ask(i, situation);
      untilAllHeard();
      world.run(plan.pauseMs);
    }
  }
  return heard;
}

function checkGathered({ places }: PeerWorld, space: string): void {
  for (const { peer } of places) {
    if (peer?.spaces.machine.members(space as SpaceId)?.members.length !== places.length) {
      throw new Error('the simulated members have not all joined the space');
    }
  }
}
