/** The keys and validation of a `peers` scenario. */
import { readFileSync } from 'node:fs';
import type { IndexChoice } from '../../node/runtime/discovery/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { meshModelPrefix } from '../../protocol/models/shared-models.ts';
import type { BehaviourSettings } from '../../protocol/programs/behaviour.ts';
import {
  type BehaviourProgram,
  FreshModule,
  findFault,
  OutsideReader,
  type Realm,
  readProgram,
  tryMaking,
} from '../behaviour/index.ts';
import { RandomStream } from '../clock/random.ts';
import { modelsShape, type SimModelSettings } from '../llm/index.ts';
import { checkMachineFaults, machineFaultCases } from '../machines/index.ts';
import type { ConnectionSettings } from '../network/connections.ts';
import { ProgramHost } from '../programs/index.ts';
import { checkPython } from '../python/index.ts';
import type { Fail, ScenarioModel } from '../scenario/model.ts';
import {
  type ChurnSettings,
  checkFaults,
  churnField,
  type FaultEntry,
  type LinkSettings,
  networkField,
  packetFaultCases,
} from '../scenario/network-keys.ts';
import { type Field, integer, number, optional, required, text } from '../scenario/shape.ts';
import { type ModelServerGroup, modelServersField } from '../services/scenario-services.ts';
import {
  checkSteps,
  countFirstAgents,
  defaultStepMs,
  type StepScenario,
  StepScheduler,
  stepKeys,
} from '../steps/index.ts';
import { listQuestions } from '../teams/questions.ts';
import { ScriptedReplies } from '../teams/scripted-replies.ts';
import { listMembers, type TeamScenario, teamKeys } from '../teams/team-keys.ts';
import { AgentFigures } from './agent-figures.ts';
import { countNodes } from './edge-list.ts';
import { PeerWorld } from './peer-world.ts';
import { drawSettings, type Population, populationField, settingsField } from './population.ts';
import { deriveVariant, loadScenarioRules, type RulesScenario, rulesKeys } from './scenario-rules.ts';
import { connectAgents, findDegreeProblem, type TopologySettings, topologyField } from './topology.ts';
import type { WorkloadSettings } from './workload.ts';

export type PeersScenario = TeamScenario &
  RulesScenario &
  StepScenario & {
    readonly peers: number;
    /** `light` runs a behaviour without nodes, and `stepped` also without time. @default 'full', or 'stepped' with `steps` */
    readonly mode?: 'full' | 'light' | 'stepped';
    /** Ends the run phase early: the name of a condition that the observer times, or bounds for a metric. */
    readonly until?:
      | string
      | { readonly metric: string; readonly atLeast?: number; readonly atMost?: number };
    readonly network: LinkSettings;
    readonly connections?: ConnectionSettings;
    /** The discovery index. By default `chooseIndex` selects it by the number of peers. */
    readonly index?: IndexChoice;
    readonly behaviour?: string;
    readonly program?: string;
    readonly settings?: BehaviourSettings;
    readonly population?: Population;
    readonly topology?: TopologySettings;
    readonly languageModels?: Readonly<Record<string, SimModelSettings>>;
    readonly modelServers?: readonly ModelServerGroup[];
    readonly answers?: string;
    readonly workload?: Partial<WorkloadSettings>;
    readonly phases: { readonly bootMs: number; readonly runMs: number; readonly settleMs: number };
    readonly faults?: readonly FaultEntry[];
    readonly churn?: ChurnSettings;
    readonly movesPerSecond?: number;
    readonly undeliverablePerSecond?: number;
    readonly skewMs?: number;
    readonly readMs?: number;
    readonly mustHappen?: readonly string[];
    /** Every peer decodes its own bytes. */
    readonly wire?: boolean;
  };

const rate = optional(number(0, 1_000));

/** The code paths whose occurrences are counted, for use in `mustHappen`. */
export const knownPaths = [
  'retry',
  'relocation',
  'dead letter',
  'space sync',
  'parked entry',
  'crash',
  'redelivery',
] as const;

export const peersKeys: Readonly<Record<string, Field>> = {
  peers: {
    ...optional(integer(1, 1_000_000)),
    note: 'the number of nodes, each with one agent of a `behaviour`; an edge list or `kinds` can give it instead',
  },
  mode: {
    ...optional({ type: 'text', oneOf: ['full', 'light', 'stepped'] }),
    note: '`full`, the default, runs the real node runtime; `light` runs a behaviour without nodes, for large swarms; `stepped` runs a stepped model without delays, and is its default',
  },
  until: {
    ...optional({
      type: 'either',
      of: [
        text,
        {
          type: 'map',
          keys: { metric: required(text), atLeast: optional(number()), atMost: optional(number()) },
        },
      ],
    }),
    note: 'a condition that ends the run early: `finishedMs` for the end of every `onStart`, a name that the observer passes to `timeUntil`, or a bound such as `{ metric: reached, atLeast: 100 }`, which adds the metric `untilMs`',
  },
  network: networkField,
  connections: {
    ...optional({
      type: 'map',
      keys: {
        hiddenShare: optional(number(0, 1)),
        max: optional(integer(32, 20_000)),
        greetings: optional({ type: 'boolean' }),
      },
    }),
    note: 'models and reports what libp2p costs: handshakes, keep-alive traffic, relays for a share of hidden nodes, a limit on connections, and with `greetings` what nodes exchange on each connection',
  },
  index: {
    ...optional({ type: 'text', oneOf: ['gossip', 'dht', 'both', 'auto'] }),
    note: 'how agents are announced: to every node (`gossip`), to the DHT and to neighbouring nodes (`dht`, the default above 1,000 peers), in both ways (`both`), or as real nodes do, which switch to the DHT from 64 nodes on (`auto`)',
  },
  behaviour: {
    ...optional(text),
    note: "a TypeScript file with the agents' behaviour, relative to the working directory",
  },
  program: {
    ...optional(text),
    note: 'instead of a behaviour: a TypeScript or Python file of defined agents, which are spread over the nodes',
  },
  ...teamKeys,
  ...rulesKeys,
  ...stepKeys,
  settings: settingsField,
  population: populationField,
  topology: topologyField,
  languageModels: {
    ...optional(modelsShape),
    note: 'the LLMs that agents can call, such as `{ small: { url: http://127.0.0.1:11434/v1, name: qwen3 } }`',
  },
  modelServers: modelServersField,
  answers: {
    ...optional(text),
    note: 'the file that records the LLM responses (default: next to the behaviour, such as `my-swarm.answers.jsonl`)',
  },
  workload: {
    ...optional({
      type: 'map',
      keys: {
        broadcastsPerSecond: rate,
        discoveriesPerSecond: rate,
        claimsPerSecond: rate,
        depositsPerSecond: rate,
        entriesPerSecond: rate,
        questionsPerSecond: rate,
        jobEveryMs: optional(number(0)),
        jobPeers: optional(integer(2, 100)),
        standingSpaces: optional(integer(0, 10_000)),
        membersPerSpace: optional(integer(2, 100)),
      },
    }),
    note: 'overrides for the standard workload; each rate applies to the whole mesh',
  },
  phases: {
    ...optional({
      type: 'map',
      keys: { bootMs: required(number(1)), runMs: required(number(0)), settleMs: required(number(0)) },
    }),
    note: 'agents join during `bootMs`, plots cover `runMs`, and the final metrics are read after `settleMs`',
  },
  faults: {
    ...optional({
      type: 'list',
      of: { type: 'cases', cases: { ...machineFaultCases, ...packetFaultCases } },
    }),
    note: 'the faults of machines and of the network, each with an optional start and end time',
  },
  churn: {
    ...churnField,
    note: 'a `share` of the nodes is up for `session` and down for `absence`; the agents of a `program` survive, and move to other nodes',
  },
  movesPerSecond: { ...rate, note: 'how many times per second an agent moves to another node' },
  undeliverablePerSecond: {
    ...rate,
    note: 'the number of messages per second that are sent to an agent that does not exist',
  },
  skewMs: { ...optional(number(0, 20_000)), note: "the standard deviation of the nodes' clock errors" },
  readMs: {
    ...optional(number(1, 60_000)),
    note: 'how long an agent takes to read and acknowledge a message',
  },
  wire: {
    ...optional({ type: 'boolean' }),
    note: 'whether every peer decodes each message itself instead of sharing one decoder; this is slower and gives the same events',
  },
  mustHappen: {
    ...optional({ type: 'list', of: { type: 'text', oneOf: knownPaths } }),
    note: 'code paths that a run must take to be valid',
  },
};

/** Keys that apply only to user-defined agents. */
const ownKeys = ['settings', 'population', 'topology', 'languageModels', 'answers', 'until'] as const;

/** Keys that need real nodes. */
const fullModeKeys = [
  'connections',
  'rules',
  'variant',
  'agents',
  'program',
  'workload',
  'movesPerSecond',
  'undeliverablePerSecond',
  'skewMs',
  'mustHappen',
];
const fullPeersMax = 20_000;

/** Scenario keys that apply to `behaviour` but not to `program`. */
const behaviourKeys = [
  'behaviour',
  'topology',
  'workload',
  'movesPerSecond',
  'undeliverablePerSecond',
  'readMs',
];

/** How long the agents of a stepped model take to join in the light and the full mode. */
const stepBootMs = 2_000;
/** A team's run ends with its last answer, so `runMs` is only a limit. */
const teamPhases = { bootMs: 1_000, runMs: 24 * 3_600_000, settleMs: 0 };

/** Takes an omitted `peers` from the edge list, and the mode and phases of a stepped model from `steps`. */
export const derivePeers: NonNullable<ScenarioModel['derive']> = (settings, fail) => {
  const scenario = settings as Partial<PeersScenario>;
  const { steps, stepMs = defaultStepMs, mode = 'stepped', phases } = scenario;
  checkSteps(scenario, fail);
  const varied = deriveVariant(scenario, fail);
  if (scenario.agents !== undefined && steps === undefined) {
    return { ...countPeers(scenario, fail), ...varied, phases: phases ?? teamPhases };
  }
  if (steps !== undefined) {
    return {
      ...countPeers(scenario, fail),
      mode,
      phases: { bootMs: stepBootMs, runMs: steps * stepMs, settleMs: 0 },
    };
  }
  if (phases === undefined) {
    fail(
      'phases',
      '`phases` is missing',
      'Add `phases: { bootMs: 2000, runMs: 20000, settleMs: 0 }`, or `steps:` for a stepped model.',
    );
  }
  return countPeers(scenario, fail);
};

function countPeers({ peers, topology, kinds }: Partial<PeersScenario>, fail: Fail): { peers?: number } {
  if (peers !== undefined) return {};
  if (kinds !== undefined) return { peers: countFirstAgents(kinds) };
  if (topology?.kind !== 'file') {
    return fail('peers', '`peers` is missing', 'Write the number of nodes, such as `peers: 100`.');
  }
  return { peers: tryEdgeList(() => countNodes(topology.path!, (path) => readFileSync(path)), fail) };
}

function checkModelServers({ modelServers, program, peers }: PeersScenario, fail: Fail): void {
  if (modelServers === undefined) return;
  if (program === undefined || program.endsWith('.py')) {
    fail('modelServers', '`modelServers` needs a `program` in TypeScript', 'Use `languageModels` instead.');
  }
  if (modelServers.some(({ node = 0 }) => node >= peers)) {
    fail('modelServers', '`modelServers` names a node that does not exist', `Use 0 to ${peers - 1}.`);
  }
}

/** Rejects contradictory settings and behaviours that cannot be loaded. */
export const checkPeers: NonNullable<ScenarioModel['check']> = (settings, fail) => {
  checkFaults(settings, fail);
  const scenario = settings as PeersScenario;
  checkMode(scenario, fail);
  checkMachineFaults(scenario, fail);
  checkTopology(scenario, fail);
  checkModelServers(scenario, fail);
  loadScenarioRules(scenario);
  if (Object.keys(teamKeys).some((key) => key in settings)) return checkTeam(scenario, fail);
  const { program, behaviour = program, until } = scenario;
  for (const [key, { url, name }] of Object.entries(scenario.languageModels ?? {})) {
    if (url === undefined && !name.startsWith(meshModelPrefix)) {
      fail(
        'languageModels',
        `the LLM ${key} has no \`url\``,
        `Add its server, or write \`name: mesh/${name}\` for a shared model.`,
      );
    }
  }
  if (typeof until === 'object' && (until.atLeast ?? until.atMost) === undefined) {
    fail('until', '`until` has no lower or upper bound', 'Add `atLeast` or `atMost`.');
  }
  const unfit = program === undefined ? undefined : behaviourKeys.find((key) => key in settings);
  if (unfit !== undefined) {
    fail(unfit, `\`${unfit}\` cannot be combined with \`program\``, 'Remove one of the two.');
  }
  if (behaviour === undefined) {
    const alone = ownKeys.find((key) => key in settings);
    if (alone !== undefined) {
      fail(alone, `\`${alone}\` applies only to your own agent code`, 'Add `behaviour:`.');
    }
    return;
  }
  if (behaviour.endsWith('.py')) return checkPython(behaviour, scenario, fail);
  const fault = findScenarioFault(scenario, behaviour);
  if (fault === undefined) return;
  if (fault.key === 'code') {
    throw (
      fault.error ??
      new AmpError(
        'AMP-1907',
        `${fault.problem.replace(/^the /, 'The ')}.`,
        { path: behaviour },
        undefined,
        'Correct the agent’s code.',
      )
    );
  }
  if (program !== undefined && fault.key === 'behaviour') {
    fail(
      'program',
      fault.problem,
      'Wrap the code that starts your agents in `export default async function main(context) { … }`.',
    );
  }
  const advice = {
    settings: 'You can set only the keys that the module exports in `settings`.',
    population: 'Write a row of settings for each agent.',
    behaviour:
      'Write the path of a file whose default export is a behaviour. `ampmesh sim new` writes such a file.',
  };
  fail(fault.key in settings ? fault.key : 'behaviour', fault.problem, advice[fault.key]);
};

function checkMode(scenario: PeersScenario, fail: Fail): void {
  if ((scenario.mode ?? 'full') === 'full') {
    if (scenario.peers <= fullPeersMax) return;
    fail(
      'peers',
      `the full mode runs at most ${fullPeersMax} peers`,
      'Add `mode: light`, or use fewer peers.',
    );
  }
  const key = fullModeKeys.find((modeKey) => modeKey in scenario);
  if (key !== undefined) {
    fail(key, `the ${scenario.mode} mode does not support \`${key}\``, 'Use `mode: full`.');
  }
  if (scenario.behaviour === undefined) fail('mode', 'the light mode needs a behaviour', 'Add `behaviour:`.');
}

function checkTeam(scenario: PeersScenario, fail: Fail): void {
  const unfit = [...behaviourKeys, 'program', 'settings', 'population', 'languageModels', 'until'].find(
    (key) => key in scenario,
  );
  if (unfit !== undefined) {
    fail(
      unfit,
      `\`${unfit}\` cannot be combined with a team of YAML agents`,
      'Remove it, or remove `agents` and `cases`.',
    );
  }
  const readFile = (path: string) => readFileSync(path);
  function attempt<Result>(key: string, read: () => Result): Result {
    if (!(key in scenario)) fail(key, `a team needs \`${key}\``, 'Name both `agents` and `cases`.');
    try {
      return read();
    } catch (error) {
      const what = error instanceof AmpError ? error.what : (error as Error).message;
      return fail(key, what.replace(/\.$/, ''), '');
    }
  }
  const members = attempt('agents', () => listMembers(scenario, readFile));
  const stream = attempt('cases', () => listQuestions(scenario, readFile));
  attempt('agents', () => new ScriptedReplies(members, stream, readFile));
  if (typeof scenario.cases === 'object' && members.some(({ hasLlm }) => hasLlm)) {
    fail('cases', 'an LLM cannot answer synthetic questions', 'Name a file of cases.');
  }
  const voters = scenario.ask?.vote ?? 0;
  const size = members.length;
  if (voters !== 'auto' && voters > size) {
    fail('ask', `the vote needs ${voters} agents, but the team has only ${size}`, 'Add agents.');
  }
}

function checkTopology({ topology, peers }: PeersScenario, fail: Fail): void {
  if (topology === undefined) return;
  const problem = findDegreeProblem(topology);
  if (problem !== undefined) fail('topology', problem, 'Write the mean number of neighbours as `degree: 4`.');
  if (topology.kind === 'file') {
    tryEdgeList(() => connectAgents(topology, peers, RandomStream.fromSeed(0)), fail);
  }
}

function tryEdgeList<Result>(read: () => Result, fail: Fail): Result {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof AmpError)) throw error;
    return fail('topology', String(error.facts.problem), 'See "Graphs" in docs/reference/simulator.md.');
  }
}

interface Fault {
  readonly key: 'settings' | 'population' | 'behaviour' | 'code';
  readonly error?: AmpError;
  /** One sentence without its full stop. */
  readonly problem: string;
}

function findScenarioFault(scenario: PeersScenario, behaviour: string): Fault | undefined {
  const read = readProgram(behaviour);
  if (!read.ok) return { key: read.isInCode ? 'code' : 'behaviour', problem: read.problem };
  let settings: readonly BehaviourSettings[];
  try {
    settings = settingsOfAgents(scenario, 0);
  } catch (error) {
    if (!(error instanceof AmpError)) throw error;
    return { key: 'population', problem: String(error.facts.problem ?? error.message) };
  }
  if (scenario.program === undefined) {
    const make = (realm: Realm) =>
      new StepScheduler({
        scenario,
        realm,
        settings,
        neighbours: undefined,
        figures: new AgentFigures(scenario.peers),
        random: RandomStream.fromSeed(0),
      });
    const stepped =
      scenario.steps === undefined
        ? undefined
        : { key: [scenario.space, scenario.fields, scenario.kinds, scenario.stages], make };
    return findFault(read.value, settings, scenario.settings, stepped);
  }
  return tryMaking(read.value, settings.length, () => {
    const module = loaded.get(read.value) ?? loadAlone(read.value);
    loaded.set(read.value, module);
    for (const own of settings) module.fit(own);
  });
}

/** Caches loaded programs, because a sweep checks the same program at every grid point. */
const loaded = new WeakMap<BehaviourProgram, FreshModule>();

/** Loads a program into a simulation that is never run, to check it. */
function loadAlone(program: BehaviourProgram): FreshModule {
  const module = new FreshModule(program, new OutsideReader());
  new ProgramHost(
    module,
    new PeerWorld({ seed: 0, peerCount: 1, link: { latency: { kind: 'constant', ms: 1 } } }),
  );
  return module;
}

/** The settings of each agent, by index. @param outside records the population file that is read */
export function settingsOfAgents(
  { settings = {}, population = [], peers }: PeersScenario,
  seed: number,
  outside?: OutsideReader,
): readonly BehaviourSettings[] {
  return drawSettings({
    common: settings,
    population,
    agentCount: peers,
    random: RandomStream.fromSeed(seed).split('population'),
    ...(outside === undefined ? {} : { readFile: (path) => Buffer.from(outside.files.readFileSync(path)) }),
  });
}

/** The file of recorded LLM responses. By default it is next to the behaviour, program or cases. */
export function answersOf({
  answers,
  cases,
  program = typeof cases === 'string' ? cases : 'questions',
  behaviour = program,
}: PeersScenario): string {
  return answers ?? `${behaviour.replace(/(?<=[^./])(\.[^./]*|\/+)$/, '')}.answers.jsonl`;
}
