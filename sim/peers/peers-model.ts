/** Full peers as a scenario: the runtime that ships, a workload or one's own behaviour, faults, churn, checkers. */
import type { createMeshPeer } from '../../node/runtime/mesh-peer.ts';
import { AmpError } from '../../protocol/errors.ts';
import { type BehaviourProgram, OutsideReader, Realm, readProgram } from '../behaviour/index.ts';
import type { SimEventLog } from '../check/event-log.ts';
import { InvariantChecks } from '../check/invariants.ts';
import { forbidAmbient } from '../check/tripwire.ts';
import { RandomStream } from '../clock/random.ts';
import { drawLengthMs, drawSkewsMs } from '../network/churn.ts';
import type { RunResult, ScenarioModel } from '../scenario/model.ts';
import { type ChurnSettings, toFaultRules } from '../scenario/network-keys.ts';
import { Thinker } from '../thinking/index.ts';
import { AgentFigures } from './agent-figures.ts';
import { helpfulAgent } from './helpful-agent.ts';
import { MailLedger } from './ledger.ts';
import { PeerLog } from './peer-log.ts';
import { PeerWorld, type PeerWorldInit } from './peer-world.ts';
import { answersOf, checkPeers, type PeersScenario, peersKeys, settingsOfAgents } from './peers-scenario.ts';
import { createSpaceCheckers } from './space-checkers.ts';
import { connectAgents } from './topology.ts';
import { standardWorkload, Workload, type WorkloadSettings } from './workload.ts';

export const peersModel: ScenarioModel = {
  name: 'peers',
  about: 'full peers with agents: the code that ships, watched by checkers',
  keys: peersKeys,
  metrics: {
    handedShare: 'of the accepted messages to one agent, the share handed out, 0 to 1',
    broadcastsHeard: 'agents that a broadcast woke, per broadcast',
    discoveriesAnsweredShare: 'discoveries that named at least one agent, 0 to 1',
    claimsWrittenShare: 'claims and marks that were written and told so, of those said, 0 to 1',
    decisionsAlikeShare:
      'members of jobs that heard the same outcome of their vote, of those who voted, 0 to 1',
    jobsClosed: 'jobs that their teams decided on and closed',
    answers: 'answers that askers heard',
    score: 'what behaviours counted as "score", over all agents',
    sendsPerDelivery: 'whole published messages sent for each delivery',
    directPackets: 'direct packets that arrived',
    retries: 'messages sent again to the same node',
    relocations: 'messages that found an agent where it had moved to',
    deadLetters: 'messages given up, each told to its sender',
    spaceSyncs: 'packets of entries that a holder lacked',
    parkedEntries: 'entries that came before the record that names their author',
    redeliveries: 'messages shown again after a crash, and marked so',
    crashes: 'nodes that died',
    pathsMissing: 'paths that had to happen and did not',
    eventsPerSecond: 'simulated events per virtual second',
  },
  check: checkPeers,
  ownMetricsKey: 'behaviour',
  program: ({ behaviour }) => (behaviour === undefined ? undefined : loadProgram(behaviour as string)),
  run: (settings, seed, program) =>
    runPeers(settings as unknown as PeersScenario, seed, program === undefined ? {} : { program }).result,
};

export interface PeersRunInit {
  /** The peer under test, when it is not the real one. */
  readonly createPeer?: typeof createMeshPeer;
  /** Hears every event in words, for a comparison of runs. */
  readonly log?: SimEventLog;
  /** Keep what was said, the slowest conversations and the picture for a report. Default true. */
  readonly withLog?: boolean;
  /** The scenario's behaviour. Default as its files are now. */
  readonly program?: BehaviourProgram;
  /** Told when a phase is over: a benchmark's ear. */
  readonly onPhaseOver?: (phase: keyof PeersScenario['phases']) => void;
}

export interface PeersRun {
  readonly result: RunResult;
  readonly world: PeerWorld;
  readonly ledger: MailLedger;
}

/**
 * One run: boot, work under faults, then quiet in which all must heal.
 * @throws AmpError AMP-1904 when a promise is broken, AMP-1905 when the code read a real clock or generator
 */
export function runPeers(scenario: PeersScenario, seed: number, init: PeersRunInit = {}): PeersRun {
  const program =
    init.program ?? (scenario.behaviour === undefined ? undefined : loadProgram(scenario.behaviour));
  return forbidAmbient(() => {
    if (program === undefined) return runInside(scenario, seed, init, { behaviour: helpfulAgent });
    const outside = new OutsideReader();
    const realm = new Realm(program, outside);
    const agentFigures = new AgentFigures();
    const path = answersOf(scenario);
    const thinker = new Thinker({ models: scenario.languageModels ?? {}, path, seed });
    const run = runInside(scenario, seed, init, {
      behaviour: realm.make,
      settings: settingsOfAgents(scenario, seed, outside),
      neighbours: connectAgents(
        scenario.topology ?? { kind: 'all' },
        scenario.peers,
        RandomStream.fromSeed(seed).split('topology'),
      ),
      agentFigures,
      thinker,
    });
    for (const id of thinker.used) outside.noteAnswer(id, path);
    const { metrics, ...own } = agentFigures.result(scenario.peers);
    // A name that agents use is theirs, also where the model has one like it.
    const result = { ...run.result, ...own, metrics: { ...run.result.metrics, ...metrics } };
    return { ...run, result: { ...result, outside: outside.noted() } };
  });
}

/** Points of a curve over the run: as many as a plot can show. */
const sampleCount = 50;

function runSampled(world: PeerWorld, startMs: number, durationMs: number, figures: AgentFigures): void {
  const fromMs = world.nowMs;
  for (let i = 1; i <= sampleCount; i++) {
    world.kernel.runUntil(fromMs + Math.round((i * durationMs) / sampleCount));
    figures.sample(world.nowMs - startMs);
  }
}

/** @throws AmpError AMP-1506 */
function loadProgram(path: string): BehaviourProgram {
  const read = readProgram(path);
  if (read.ok) return read.value;
  throw new AmpError('AMP-1506', `${read.problem}.`, { path });
}

function runInside(
  scenario: PeersScenario,
  seed: number,
  init: PeersRunInit,
  agents: Pick<PeerWorldInit, 'behaviour' | 'settings' | 'neighbours' | 'agentFigures' | 'thinker'>,
): PeersRun {
  const random = RandomStream.fromSeed(seed).split('scenario');
  const ledger = new MailLedger();
  const { peers, phases } = scenario;
  const world = new PeerWorld({
    seed,
    peerCount: peers,
    link: scenario.network,
    faults: toFaultRules(scenario.faults ?? [], peers, random.split('faults')),
    skewsMs: drawSkewsMs(peers, scenario.skewMs ?? 0, random.split('skew')),
    isSovereign: (scenario.movesPerSecond ?? 0) > 0,
    ...agents,
    witness: {
      said(agent, message) {
        ledger.said(agent, message);
        log?.said(agent, message);
      },
      heard(agent, message, mailId) {
        if (message.type === 'error') agents.agentFigures?.refuse(agent.name, message);
        ledger.heard(agent, message, mailId);
        log?.heard(agent, message);
      },
      acknowledged: (agent, mailId) => ledger.acknowledged(agent, mailId),
      crashed(place) {
        ledger.crashed(place);
        log?.crashed(place);
      },
      sent(place, to, bytes) {
        ledger.sent(place, to, bytes);
        log?.sent(place, to);
      },
    },
    wire: scenario.wire ?? false,
    index: scenario.index ?? 'gossip',
    ...(scenario.readMs === undefined ? {} : { readMs: scenario.readMs }),
    ...(init.createPeer === undefined ? {} : { createPeer: init.createPeer }),
  });
  const startMs = world.nowMs;
  ledger.watch(world);
  const log = init.withLog === false ? undefined : new PeerLog(world);
  if (init.log !== undefined) ledger.follow = (words) => init.log!.add(world.nowMs, words);
  const checks = new InvariantChecks([...ledger.checkers(), ...createSpaceCheckers(world)], {
    seed,
    eventCount: () => world.kernel.eventCount,
  });
  world.kernel.watch(() => checks.run(world.nowMs));
  const workload = new Workload(world, settingsOf(scenario));
  workload.populate(phases.bootMs);
  workload.openSpaces();
  init.onPhaseOver?.('bootMs');
  workload.start(phases.runMs);
  const endMs = world.nowMs + phases.runMs;
  if (scenario.churn !== undefined) scheduleChurn(world, scenario.churn, random.split('churn'), endMs);
  scheduleMoves(world, scenario.movesPerSecond ?? 0, random.split('moves'), endMs);
  scheduleLetters(world, scenario.lettersToNobodyPerSecond ?? 0, random.split('letters'), endMs);
  if (agents.agentFigures === undefined) world.run(phases.runMs);
  else runSampled(world, startMs, phases.runMs, agents.agentFigures);
  init.onPhaseOver?.('runMs');
  for (const place of world.places) if (place.peer === undefined) world.boot(place.index);
  world.run(phases.settleMs);
  const result = { ...summarise(world, ledger, scenario), ...log?.result() };
  if (scenario.behaviour !== undefined) calmDown(world, checks);
  checks.finish(world.nowMs);
  init.onPhaseOver?.('settleMs');
  return { result, world, ledger };
}

/** More than twice the longest pause between two attempts to deliver, `retryCapMs`. */
const patienceMs = 90_000;
const lookEveryMs = 5_000;

/**
 * One's own agents may speak until the last moment, and packets may be lost as long: what is under way then is no broken
 * promise. It gets its time after the figures are taken.
 */
function calmDown(world: PeerWorld, checks: InvariantChecks): void {
  world.calm();
  const endMs = world.nowMs + patienceMs;
  while (world.nowMs < endMs && !checks.isWell(world.nowMs)) world.run(lookEveryMs);
}

/** One's own behaviour runs alone unless the scenario asks for a workload beside it. */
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
  const base = scenario.behaviour === undefined ? standardWorkload : { ...standardWorkload, ...none };
  return { ...base, ...scenario.workload };
}

function scheduleChurn(world: PeerWorld, churn: ChurnSettings, random: RandomStream, endMs: number): void {
  const leavers = random.shuffle(world.places.map(({ index }) => index));
  for (const index of leavers.slice(0, Math.round(churn.share * leavers.length))) {
    const own = random.split(index);
    const next = (fromMs: number) => {
      const downMs = fromMs + drawLengthMs(churn.session, own);
      const upMs = downMs + drawLengthMs(churn.absence, own);
      if (downMs >= endMs) return;
      world.kernel.schedule(downMs, () => world.crash(index));
      if (upMs >= endMs) return;
      world.kernel.schedule(upMs, () => {
        world.boot(index);
        next(world.nowMs);
      });
    };
    next(world.nowMs);
  }
}

function scheduleMoves(world: PeerWorld, perSecond: number, random: RandomStream, endMs: number): void {
  repeat(world, perSecond, endMs, () => {
    const agent = world.agents[random.below(world.agents.length)]!;
    const index = random.below(world.places.length);
    if (agent.home !== index && world.places[index]!.peer !== undefined) world.move(agent, index);
  });
}

function scheduleLetters(world: PeerWorld, perSecond: number, random: RandomStream, endMs: number): void {
  const nobody = world.agentKeys.create();
  repeat(world, perSecond, endMs, () => {
    const agent = world.agents[random.below(world.agents.length)]!;
    agent.send({ type: 'question', to: nobody, content: 'Is anybody there?', ttlMs: 2_000 });
  });
}

function repeat(world: PeerWorld, perSecond: number, endMs: number, action: () => void): void {
  if (perSecond <= 0) return;
  const next = (dueMs: number) => {
    if (dueMs >= endMs) return;
    world.kernel.schedule(dueMs, () => {
      action();
      next(dueMs + 1_000 / perSecond);
    });
  };
  next(world.nowMs + 1_000 / perSecond);
}

function summarise(world: PeerWorld, ledger: MailLedger, scenario: PeersScenario): RunResult {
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
  const virtualMs = scenario.phases.bootMs + scenario.phases.runMs + scenario.phases.settleMs;
  return {
    metrics: {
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
    digest: String(world.kernel.digest),
    eventCount: world.kernel.eventCount,
  };
}
