/**
 * The `peers` scenario model: the production runtime with a workload or a user's behaviour, faults, churn and checkers.
 */

import { createMeshPeer } from '../../node/runtime/mesh-peer.ts';
import { AmpError } from '../../protocol/errors.ts';
import { type BehaviourProgram, OutsideReader, readProgram } from '../behaviour/index.ts';
import type { SimEventLog } from '../check/event-log.ts';
import { InvariantChecks } from '../check/invariants.ts';
import { forbidAmbient } from '../check/tripwire.ts';
import { RandomStream } from '../clock/random.ts';
import { isMachineFault, scheduleMachineFaults } from '../machines/index.ts';
import { drawSkewsMs } from '../network/churn.ts';
import type { RunResult, ScenarioModel } from '../scenario/model.ts';
import { toFaultRules } from '../scenario/network-keys.ts';
import { teamProgram } from '../teams/team-keys.ts';
import { teamMetrics } from '../teams/team-metrics.ts';
import type { AgentFigures } from './agent-figures.ts';
import { helpfulAgent } from './helpful-agent.ts';
import { chooseIndex, noteIndex } from './index-choice.ts';
import { MailLedger } from './ledger.ts';
import { costMetrics, meterCost } from './network-cost.ts';
import { type OnStep, OwnCode } from './own-code.ts';
import { PeerLog } from './peer-log.ts';
import { PeerWorld, type PeerWorldInit } from './peer-world.ts';
import { checkPeers, derivePeers, type PeersScenario, peersKeys } from './peers-scenario.ts';
import { runPhases, scheduleChurn } from './phases.ts';
import { runLight } from './run-light.ts';
import { runStepped } from './run-stepped.ts';
import { RunTimeline } from './run-timeline.ts';
import { loadScenarioRules } from './scenario-rules.ts';
import { joinWitnesses, type Witness } from './sim-agent.ts';
import { createSpaceCheckers } from './space-checkers.ts';
import { lastJoinMs, standardWorkload, Workload, type WorkloadSettings } from './workload.ts';

export const peersModel: ScenarioModel = {
  name: 'peers',
  about:
    'agents on the real node runtime with invariant checkers, or without nodes in the light and the stepped mode',
  keys: peersKeys,
  metrics: {
    deliveredShare: 'share of the accepted direct messages that were delivered, 0 to 1',
    broadcastsHeard: 'receivers per broadcast',
    discoveriesAnsweredShare: 'share of searches for agents that found at least one agent, 0 to 1',
    claimsWrittenShare: 'share of claims and traces whose write was confirmed, 0 to 1',
    decisionsAlikeShare: 'share of voters that received the same outcome, 0 to 1',
    jobsClosed: 'jobs that their teams voted on and closed',
    answers: 'answers received by requesters',
    score: 'total that all agents counted under the name "score"',
    sendsPerDelivery: 'full gossip messages sent per delivery',
    directPackets: 'direct packets that arrived',
    retries: 'messages sent again to the same node',
    relocations: 'messages that reached an agent after it had moved to another node',
    deadLetters: 'messages that could not be delivered',
    spaceSyncs: 'packets that brought a node the entries that it was missing in a space',
    parkedEntries: 'entries that arrived before the membership record that lists their author',
    redeliveries: 'messages redelivered after a crash',
    crashes: 'node crashes',
    pathsMissing: 'code paths listed in `mustHappen` that the run never took',
    eventsPerSecond: 'simulated events per virtual second',
  },
  derive: derivePeers,
  check: checkPeers,
  metricsByKey: { agents: teamMetrics, connections: costMetrics },
  ownMetricsKeys: ['behaviour', 'program'],
  program: loadProgram,
  run: (settings, seed, program) => runInMode(settings as PeersScenario, seed, program),
};

/** The counts from which the metrics of the standard workload follow. A user's agents may make none of them. */
const workloadCounts = {
  broadcastsHeard: ['broadcasts'],
  discoveriesAnsweredShare: ['discoveries'],
  claimsWrittenShare: ['claims', 'deposits'],
  decisionsAlikeShare: ['votes'],
  jobsClosed: ['jobsClosed'],
  answers: ['answers'],
  score: ['score'],
};

/** Runs the scenario once, in the mode that it names. */
export function runInMode(
  scenario: PeersScenario,
  seed: number,
  program = loadProgram(scenario),
  init: { readonly onStep?: OnStep } = {},
): RunResult {
  if (scenario.mode === 'stepped') return runStepped(scenario, seed, program!, init.onStep);
  if (scenario.mode === 'light') return runLight(scenario, seed, program!, init);
  return runPeers(scenario, seed, { ...init, program }).result;
}

export interface PeersRunInit {
  readonly onStep?: OnStep;
  /** The peer under test, when it is not the real one. */
  readonly createPeer?: typeof createMeshPeer;
  /** Receives a description of every event, for comparing runs. */
  readonly log?: SimEventLog;
  /** Records messages, the slowest conversations and the topology for a report. Default true. */
  readonly withLog?: boolean;
  /** The scenario's bundled behaviour. By default it is loaded from the current files. */
  readonly program?: BehaviourProgram | undefined;
  /** Creates an observer of the run. Called before the first node boots. */
  readonly follow?: (world: PeerWorld, figures: AgentFigures | undefined) => Follower;
  /** Called at the end of each phase, so that benchmarks can time the phases. */
  readonly onPhaseOver?: (phase: keyof PeersScenario['phases']) => void;
}

export interface Follower extends Witness {
  /** Called every 100 virtual ms after all nodes have started, and once more at the end, with the elapsed time. */
  look(atMs: number, isLast: boolean): void;
}

export interface PeersRun {
  readonly result: RunResult;
  readonly world: PeerWorld;
  readonly ledger: MailLedger;
}

/**
 * Runs the scenario once: boot, work under faults, then a quiet phase in which everything must recover.
 * @throws AmpError AMP-1904 if an invariant is violated; AMP-1905 if the code used a real clock or random generator
 */
export function runPeers(scenario: PeersScenario, seed: number, init: PeersRunInit = {}): PeersRun {
  const program = init.program ?? loadProgram(scenario);
  const outside = new OutsideReader();
  const rules = loadScenarioRules(scenario, outside);
  const run = forbidAmbient(() => {
    const own = program && new OwnCode(scenario, seed, program, init.onStep);
    try {
      return runInside(scenario, seed, { ...init, rules }, own);
    } finally {
      own?.close();
    }
  });
  if (rules === undefined) return run;
  return { ...run, result: { ...run.result, outside: { ...run.result.outside, ...outside.noted() } } };
}

/** @throws AmpError AMP-1506 */
function loadProgram({
  behaviour,
  program,
  agents,
}: Pick<PeersScenario, 'behaviour' | 'program' | 'agents'>): BehaviourProgram | undefined {
  const path = agents === undefined ? (behaviour ?? program) : teamProgram;
  if (path === undefined) return undefined;
  const read = readProgram(path);
  if (read.ok) return read.value;
  throw new AmpError('AMP-1506', `${read.problem}.`, { path });
}

function runInside(
  scenario: PeersScenario,
  seed: number,
  init: PeersRunInit & Pick<PeerWorldInit, 'rules'>,
  own: OwnCode | undefined,
): PeersRun {
  const random = RandomStream.fromSeed(seed).split('scenario');
  const ledger = new MailLedger();
  const { peers, phases, faults = [] } = scenario;
  const witnesses: Witness[] = [ledger];
  const witness = joinWitnesses(witnesses);
  const skewsMs = drawSkewsMs(peers, scenario.skewMs ?? 0, random.split('skew'));
  const world = new PeerWorld({
    seed,
    peerCount: peers,
    link: scenario.network,
    connections: scenario.connections,
    faults: toFaultRules(
      faults.filter((fault) => !isMachineFault(fault)),
      peers,
      random.split('faults'),
    ),
    hasMachineFaults: faults.some((fault) => isMachineFault(fault) || fault.kind === 'islands'),
    skewsMs,
    isSovereign: (scenario.movesPerSecond ?? 0) > 0,
    ...(own?.describeAgents() ?? { behaviour: helpfulAgent }),
    witness,
    rules: init.rules,
    wire: scenario.wire ?? false,
    index: chooseIndex(scenario),
    ...(scenario.readMs === undefined ? {} : { readMs: scenario.readMs }),
    createPeer(components, settings) {
      const peer = (init.createPeer ?? createMeshPeer)(components, settings);
      timeline?.watch(peer);
      return peer;
    },
  });
  const startMs = world.nowMs;
  function setClock(index: number, aheadMs: number): void {
    world.setClock(index, (skewsMs[index] ?? 0) + aheadMs);
    own?.setClock(index, aheadMs);
  }
  const { kernel, machines } = world;
  const endFaults =
    machines && scheduleMachineFaults({ kernel, machines, setClock }, scenario, random.split('machines'));
  ledger.watch(world);
  const log = init.withLog === false ? undefined : new PeerLog(world);
  if (init.log !== undefined) ledger.follow = (words) => init.log!.add(world.nowMs, words);
  const follower = init.follow?.(world, own?.figures);
  const hasProgram = (scenario.program ?? scenario.agents) !== undefined;
  const timeline = log && hasProgram ? new RunTimeline(world, follower ?? {}) : undefined;
  witnesses.push(...[log, timeline, own?.witness, follower].filter((observer) => observer !== undefined));
  // The checkers assume that agents stay attached and read all messages, which a program's agents need not do.
  const checkers = hasProgram ? [] : [...ledger.checkers(), ...createSpaceCheckers(world)];
  const checks = new InvariantChecks(checkers, { seed, eventCount: () => world.kernel.eventCount });
  world.kernel.watch(() => checks.run(world.nowMs));
  const workload = new Workload(world, settingsOf(scenario));
  workload.populate(phases.bootMs, own?.enter(world, witness));
  workload.openSpaces();
  init.onPhaseOver?.('bootMs');
  workload.start(phases.runMs);
  const endMs = world.nowMs + phases.runMs;
  const rebootNode = (index: number) => world.machines?.agentsOf(index)?.isDead || bootIfDown(world, index);
  const stopChurn = scheduleChurn(
    { kernel: world.kernel, crash: (index) => world.crash(index), boot: rebootNode },
    scenario,
    random.split('churn'),
  );
  const run = { endMs };
  const readCost = world.connections && meterCost(world.connections);
  let cost = {};
  scheduleMoves(world, scenario.movesPerSecond ?? 0, random.split('moves'), run);
  scheduleMessages(world, scenario.undeliverablePerSecond ?? 0, random.split('letters'), run);
  runPhases({
    scenario,
    kernel: world.kernel,
    startMs,
    own,
    isUp: (agent) => world.agents[agent]!.isUp,
    look(atMs, isLast) {
      timeline?.look();
      follower?.look(atMs, isLast);
    },
    onRunOver() {
      cost = readCost?.(world.nowMs - (endMs - phases.runMs)) ?? {};
      if (world.nowMs < endMs) {
        run.endMs = world.nowMs;
        stopChurn();
        workload.stop();
      }
      init.onPhaseOver?.('runMs');
      for (const { index } of world.places) rebootNode(index);
    },
  });
  const summary = summarise(world, ledger, scenario, world.nowMs - startMs - lastJoinMs);
  const isCut = scenario.faults?.some(
    ({ kind, fromMs = 0, untilMs = Infinity }) =>
      cuts.includes(kind) && startMs + fromMs < world.nowMs && startMs + untilMs >= world.nowMs,
  );
  const result = {
    ...summary,
    metrics: { ...summary.metrics, ...cost },
    ...(isCut && { notes: [...(summary.notes ?? []), cutNote] }),
    ...log?.result(timeline?.result()),
  };
  own?.noteEnd();
  endFaults?.();
  for (const { index } of world.places) bootIfDown(world, index);
  if (scenario.behaviour !== undefined || isCut || faults.some(isMachineFault)) calmDown(world, checks);
  checks.finish(world.nowMs);
  init.onPhaseOver?.('settleMs');
  return { result: own?.complete(result, ledger.totals().accepted) ?? result, world, ledger };
}

function bootIfDown(world: PeerWorld, index: number): void {
  if (world.places[index]!.peer === undefined) world.boot(index);
}

/** The faults that keep some nodes from reaching others. */
const cuts = ['cut', 'islands', 'one-way', 'rotating', 'silent'];
const cutNote = 'A partition lasted until the end of the run, so messages across it count as undelivered.';

/** More than twice the longest pause between two attempts to deliver, `retryCapMs`. */
const timeoutMs = 90_000;
const lookEveryMs = 5_000;

/**
 * Lets messages in flight arrive after the metrics are taken. User agents may send, and packets may be lost, until the
 * end of the run, and that must not count as a violation.
 */
function calmDown(world: PeerWorld, checks: InvariantChecks): void {
  world.calm();
  const endMs = world.nowMs + timeoutMs;
  while (world.nowMs < endMs && !checks.isWell(world.nowMs)) world.run(lookEveryMs);
}

/** User code runs without background traffic, unless the scenario sets a workload. */
function settingsOf(scenario: PeersScenario): WorkloadSettings {
  const none = {
    broadcastsPerSecond: 0,
    discoveriesPerSecond: 0,
    claimsPerSecond: 0,
    depositsPerSecond: 0,
    entriesPerSecond: 0,
    questionsPerSecond: 0,
    jobEveryMs: 0,
    standingSpaces: 0,
  };
  const base =
    (scenario.behaviour ?? scenario.program ?? scenario.agents) === undefined
      ? standardWorkload
      : { ...standardWorkload, ...none };
  return { ...base, ...scenario.workload };
}

/** Its end moves forward when `until` stops the run. */
interface RunPhase {
  endMs: number;
}

function scheduleMoves(world: PeerWorld, perSecond: number, random: RandomStream, run: RunPhase): void {
  repeat(world, perSecond, run, () => {
    const agent = world.agents[random.below(world.agents.length)]!;
    const index = random.below(world.places.length);
    if (agent.home !== index && world.places[index]!.peer !== undefined) world.move(agent, index);
  });
}

function scheduleMessages(world: PeerWorld, perSecond: number, random: RandomStream, run: RunPhase): void {
  const nobody = world.agentKeys.create();
  repeat(world, perSecond, run, () => {
    const agent = world.agents[random.below(world.agents.length)]!;
    agent.send({ type: 'question', to: nobody, content: 'Is anybody there?', ttlMs: 2_000 });
  });
}

function repeat(world: PeerWorld, perSecond: number, run: RunPhase, action: () => void): void {
  if (perSecond <= 0) return;
  const next = (dueMs: number) => {
    if (dueMs >= run.endMs) return;
    world.kernel.schedule(dueMs, () => {
      action();
      next(dueMs + 1_000 / perSecond);
    });
  };
  next(world.nowMs + 1_000 / perSecond);
}

function summarise(
  world: PeerWorld,
  ledger: MailLedger,
  scenario: PeersScenario,
  virtualMs: number,
): RunResult {
  const { coverage } = ledger;
  const figure = (name: string) => world.figures.get(name) ?? 0;
  const per = (part: number, whole: number) => (whole === 0 ? 0 : part / whole);
  const parked = world.places.map(({ peer }) => peer?.ignoredCounts.get('space author-not-known-yet') ?? 0);
  coverage.hit(
    'parked entry',
    parked.reduce((sum, count) => sum + count, 0),
  );
  const { accepted, handed } = ledger.totals();
  const { counters } = world.gossip.network;
  const indexNote = noteIndex(scenario);
  const hasOwnCode = (scenario.behaviour ?? scenario.program ?? scenario.agents) !== undefined;
  const unrecorded = Object.entries(workloadCounts)
    .filter(([, counts]) => hasOwnCode && !counts.some((name) => world.figures.has(name)))
    .map(([metric]) => metric);
  return {
    ...(unrecorded.length > 0 && { unrecorded }),
    metrics: {
      // Digests cover this name, so `deliveredShare` is stored under its released name.
      handedShare: accepted === 0 ? 1 : handed / accepted,
      broadcastsHeard: per(figure('broadcastsHeard'), figure('broadcasts')),
      discoveriesAnsweredShare: per(figure('discoveriesAnswered'), figure('discoveries')),
      claimsWrittenShare: per(
        figure('claimsWritten') + figure('depositsWritten'),
        figure('claims') + figure('deposits'),
      ),
      decisionsAlikeShare: per(figure('decidedAlike'), figure('votes')),
      jobsClosed: figure('jobsClosed'),
      answers: figure('answers'),
      score: figure('score'),
      sendsPerDelivery: per(counters.sends, counters.deliveries),
      directPackets: world.gossip.directCount,
      retries: coverage.count('retry'),
      relocations: coverage.count('relocation'),
      deadLetters: coverage.count('dead letter'),
      spaceSyncs: coverage.count('space sync'),
      parkedEntries: coverage.count('parked entry'),
      redeliveries: coverage.count('redelivery'),
      crashes: coverage.count('crash'),
      pathsMissing: coverage.missing(scenario.mustHappen ?? []).length,
      eventsPerSecond: per(world.kernel.eventCount * 1000, virtualMs),
    },
    ...(indexNote !== undefined && { notes: [indexNote] }),
    digest: String(world.kernel.digest),
    eventCount: world.kernel.eventCount,
  };
}
