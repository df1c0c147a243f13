/**
 * Simulates BFT consensus with Byzantine members, using the production state machine. Each run has two attacks. *Split*
 * partitions the honest members and sends each half conflicting messages, to test safety. *Silence* has Byzantine
 * members send nothing, to test liveness. With n = 3f + 1 members, both properties hold for up to f Byzantine members
 * and break above that.
 */

import type { ConsensusMessage } from '../../protocol/consensus/index.ts';
import { RunDigest } from '../clock/digest.ts';
import type { RandomStream } from '../clock/random.ts';
import { RunLog } from '../light/run-log.ts';
import type { RunResult, ScenarioModel } from '../scenario/model.ts';
import { integer, number, optional, required, share } from '../scenario/shape.ts';
import { createDraw } from './draw.ts';
import { realEngine } from './engine.ts';
import { delayMs, type Network, World } from './world.ts';

type AgreementScenario = {
  readonly members: number;
  readonly byzantineShare: number;
  readonly lossShare?: number;
  /** Duration of the partition, in multiples of the maximum message delay. */
  readonly splitDelays: number;
  /** Time limit after the partition heals, in multiples of the maximum message delay. */
  readonly timeoutDelays: number;
};

export const agreementModel: ScenarioModel = {
  name: 'agreement',
  about: 'BFT consensus with a share of Byzantine members',
  keys: {
    members: { ...required(integer(4, 31)), note: 'the number of members that vote' },
    byzantineShare: {
      ...required(share),
      note: 'the share of members that are Byzantine, rounded to a whole number of members',
    },
    lossShare: {
      ...optional(share),
      note: 'the share of messages that are lost while the network is partitioned',
    },
    splitDelays: required(number(0, 10_000)),
    timeoutDelays: required(number(1, 100_000)),
  },
  metrics: {
    malicious: 'number of Byzantine members',
    safety: '1 when no two honest members decided differently during a partition attack, else 0',
    liveness: '1 when every honest member decided while the Byzantine members were silent, else 0',
    rounds: 'consensus rounds started while the Byzantine members were silent',
    decidedAfterDelays: 'time to decide with silent Byzantine members, in units of the longest message delay',
    maliciousNamed: 'Byzantine members that every honest member can prove faulty after a partition attack',
    promiseKept: '1 unless a guarantee was violated (safety and liveness count only up to f faulty members)',
  },
  check(settings, fail) {
    if (Number(settings.byzantineShare) > 0.9) {
      fail('byzantineShare', 'fewer than one member in ten would be honest', 'Write at most 0.9.');
    }
  },
  run: (settings: AgreementScenario, seed) => runAgreement(settings, seed),
};

function runAgreement(scenario: AgreementScenario, seed: number): RunResult {
  const attackerCount = Math.round(scenario.members * scenario.byzantineShare);
  const log = new RunLog(scenario.members);
  const split = runSplit(scenario, seed, attackerCount, log);
  const silent = runSilent(scenario, seed, attackerCount);
  const isSafe = !split.violations.some((violation) => violation.startsWith('disagreement'));
  const isLive = silent.isAllDecided();
  const isWithin = attackerCount <= realEngine.faultMax(scenario.members);
  const broken = [...split.violations, ...silent.violations].filter(
    (violation) => !violation.startsWith('disagreement'),
  );
  const isPromiseKept = broken.length === 0 && (!isWithin || (isSafe && isLive && split.isAllDecided()));
  return {
    metrics: {
      malicious: attackerCount,
      safety: Number(isSafe),
      liveness: Number(isLive),
      rounds: silent.maxRound() + 1,
      decidedAfterDelays: silent.nowMs / delayMs,
      maliciousNamed: Math.min(...split.honest().map((host) => countCulprits(host.evidence))),
      promiseKept: Number(isPromiseKept),
    },
    digest: digestOf([split, silent]),
    eventCount: split.counts.delivered + silent.counts.delivered,
    ...log.result(),
  };
}

function countCulprits(evidence: readonly Parameters<typeof realEngine.culpritOf>[0][]): number {
  return new Set(evidence.map((evidence) => realEngine.culpritOf(evidence))).size;
}

/**
 * Each Byzantine member runs two copies of the state machine with one key, one per partition (the Twins attack).
 * @see Bano et al. 2022, "Twins: BFT Systems Made Robust"; Dwork, Lynch and Stockmeyer 1988 for the bound
 */
function runSplit(scenario: AgreementScenario, seed: number, attackerCount: number, log: RunLog): World {
  const { members: n } = scenario;
  const draw = createDraw(seed);
  const stableAtMs = scenario.splitDelays * delayMs;
  const world = new World({ engine: realEngine, n });
  const order = draw.shuffle(Array.from({ length: n }, (_, member) => member));
  const attackers = new Set(order.slice(0, attackerCount));
  const halfOf = Array.from({ length: n }, () => 0);
  order.slice(attackerCount).forEach((member, i) => {
    halfOf[member] = i % 2;
  });
  for (const member of order.toSorted((a, b) => a - b)) if (!attackers.has(member)) world.addHost(member);
  for (let member = 0; member < n; member++) {
    const honestName = halfOf[member] === 0 ? 'honest, partition 1' : 'honest, partition 2';
    log.name(member, attackers.has(member) ? 'Byzantine' : honestName);
  }
  const halfOfHost = world.hosts.map((host) => halfOf[host.member]!);
  for (const member of attackers) {
    for (const half of [0, 1]) {
      const copy = world.addHost(member, { isHonest: false, candidate: `v${member}-${half}` });
      halfOfHost.push(half);
      copy.mayReach = (to) => halfOfHost[to] === half;
      copy.mayHear = (from) => attackers.has(from) || halfOf[from] === half;
    }
  }
  const isCut = (from: number, to: number) =>
    !attackers.has(from) && !attackers.has(to) && halfOf[from] !== halfOf[to];
  const network = createNetwork(world, draw, scenario, stableAtMs, isCut);
  world.network = (from, to, message) => {
    const delays = network(from, to, message);
    const { type, thread } = describeMessage(message);
    log.said({ from, to, type, thread }, world.nowMs);
    if (delays.length > 0) log.heard({ thread }, world.nowMs + delays[0]!);
    return delays;
  };
  startAll(world);
  run(world, stableAtMs, scenario);
  return world;
}

function runSilent(scenario: AgreementScenario, seed: number, attackerCount: number): World {
  const { members: n } = scenario;
  const draw = createDraw(seed + 1_000_003);
  const world = new World({ engine: realEngine, n });
  const silent = new Set(
    draw.shuffle(Array.from({ length: n }, (_, member) => member)).slice(0, attackerCount),
  );
  for (let member = 0; member < n; member++) if (!silent.has(member)) world.addHost(member);
  world.network = createNetwork(world, draw, scenario, 0, () => false);
  startAll(world);
  run(world, 0, scenario);
  return world;
}

function createNetwork(
  world: World,
  draw: RandomStream,
  scenario: AgreementScenario,
  stableAtMs: number,
  isCut: (from: number, to: number) => boolean,
): Network {
  return (from, to) => {
    const isStable = world.nowMs >= stableAtMs;
    if (!isStable && (isCut(from, to) || draw.chance(scenario.lossShare ?? 0))) return [];
    return [draw.between(1, delayMs)];
  };
}

/** Labels a message for the event log. Each round is one thread; messages outside rounds form another. */
function describeMessage(message: ConsensusMessage): { readonly type: string; readonly thread: string } {
  switch (message.type) {
    case 'vote':
      return { type: message.vote.type, thread: `round ${message.vote.round}` };
    case 'proposal':
      return { type: 'proposal', thread: `round ${message.proposal.round}` };
    case 'certificate':
      return { type: message.certificate.kind, thread: `round ${message.certificate.round}` };
    default:
      return { type: message.type, thread: message.type };
  }
}

function startAll(world: World): void {
  for (const host of world.hosts) world.at(0, () => world.start(host));
}

function run(world: World, stableAtMs: number, scenario: AgreementScenario): void {
  const untilMs = stableAtMs + scenario.timeoutDelays * delayMs;
  world.run(untilMs, () => world.nowMs >= stableAtMs && world.isAllDecided());
  // Keep running, so that all members detect the violation and identify the Byzantine members.
  if (world.violations.length > 0) world.run(world.nowMs + 50 * delayMs);
}

/** A digest of the honest members' decisions, the end time and the message counts. */
function digestOf(worlds: readonly World[]): string {
  const facts = worlds.map((world) => [
    world.nowMs,
    world.counts,
    world.honest().map((host) => [host.member, host.round, host.decision?.certificate.value ?? null]),
    world.violations,
  ]);
  const digest = new RunDigest();
  digest.addText(JSON.stringify(facts));
  return digest.toString();
}
