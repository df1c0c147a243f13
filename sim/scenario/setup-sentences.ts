/** Describes the setup of an experiment in plain sentences: agents, graph, network, faults, duration and LLMs. */

import { basename } from 'node:path';
import { gossipNodesMax } from '../../node/runtime/discovery/index.ts';
import { fieldsOf } from '../../protocol/fields-of.ts';
import type { Latency } from '../network/link-model.ts';
import { chooseIndex } from '../peers/index-choice.ts';
import type { PeersScenario } from '../peers/peers-scenario.ts';
import { meanDegreeOf } from '../peers/topology.ts';
import { defaultStepMs } from '../steps/index.ts';
import type { RunResult } from './model.ts';
import type { FaultEntry } from './network-keys.ts';
import type { ScenarioAbout } from './scenario-file.ts';

/** The settings of each grid point. Other models share the network keys of `peers`. */
type Settings = readonly Partial<PeersScenario>[];

/** Joins the distinct values: "a, b and c". */
export function joinWords(values: readonly unknown[], word: 'and' | 'or' = 'and'): string {
  const words = [...new Set(values.filter((value) => value !== undefined).map(String))];
  return words.length < 2 ? (words[0] ?? '') : `${words.slice(0, -1).join(', ')} ${word} ${words.at(-1)}`;
}

/** Lists the values that a setting takes across the grid: "100 or 1000". */
function either<One>(all: readonly One[], read: (item: One) => unknown): string {
  return joinWords(all.map(read), 'or');
}

const percent = (share: unknown) => `${Number((100 * Number(share ?? 0)).toPrecision(6))} %`;
const seconds = (ms: unknown) => `${Number(ms) / 1_000} s`;
const fileName = (path: string | undefined) => path && basename(path);

interface RunCounts {
  /** In each run of a team. */
  readonly questions: readonly number[];
  /** In each run of a program. */
  readonly agents: readonly number[];
}

export function describeSetup(about: ScenarioAbout, all: Settings, counts: RunCounts): readonly string[] {
  const sentences =
    about.model.name === 'peers'
      ? [
          ...describeAgents(all, counts),
          describeIndex(all.filter(({ mode = 'full' }) => mode === 'full')),
          describeGraph(all),
          ...describeSpace(all),
          ...describeNetwork(all.filter(({ mode }) => mode !== 'stepped')),
          ...describePhases(all),
        ]
      : [describeFixed('The fixed parameters', all), ...describeNetwork(all)];
  return sentences.filter((sentence) => typeof sentence === 'string');
}

export function describeLlms(
  runs: readonly { readonly result: Pick<RunResult, 'llms'> }[],
): readonly string[] {
  const llms = runs.flatMap(({ result }) => result.llms ?? []);
  if (llms.length === 0) return [];
  const named = llms.map(
    ({ name, temperature }) =>
      `the LLM ${name} at ${temperature === undefined ? 'the server’s default temperature' : `temperature ${temperature}`}`,
  );
  return [`Agents called ${joinWords(named)}.`, 'All responses were recorded, and repetitions replay them.'];
}

/** Lists the plain values that are equal at all grid points. */
function describeFixed(subject: string, all: readonly object[]): string | false {
  const fixed = Object.entries(all[0] ?? {})
    .filter(([key, value]) => Object(value) !== value && all.every((item) => fieldsOf(item)[key] === value))
    .map(([key, value]) => `${key} = ${typeof value === 'string' ? `“${value}”` : value}`);
  return fixed.length > 0 && `${subject} were ${joinWords(fixed)}.`;
}

const indexWords = {
  gossip: 'gossip',
  dht: 'a Kademlia DHT',
  both: 'gossip and a Kademlia DHT together',
  auto: `gossip until the mesh had ${gossipNodesMax} nodes and then a Kademlia DHT, as real nodes do`,
};

function describeIndex(all: Settings): string | false {
  const used = either(all, (scenario) => indexWords[chooseIndex({ peers: 0, ...scenario })]);
  return used !== '' && `To find agents, the nodes used ${used}.`;
}

function describeAgents(all: Settings, counts: RunCounts): readonly (string | false)[] {
  if (all[0]?.agents !== undefined) return describeTeam(all, counts.questions);
  const peers = either(all, (scenario) => scenario.peers);
  const agents =
    counts.agents.length === 0
      ? `${peers} agents`
      : `${peers} nodes and ${joinWords(counts.agents, 'or')} agents`;
  const code = either(all, ({ behaviour, program }) => fileName(behaviour ?? program));
  const populations = either(all, ({ population }) =>
    typeof population === 'object'
      ? joinWords(
          population.map(({ count, share, settings }) => {
            const values = Object.entries(settings).map(([key, value]) => `${key} = ${value}`);
            return `${joinWords(values)} for ${count ?? percent(share)} of the agents`;
          }),
        ) || undefined
      : population && `read from ${fileName(population)}`,
  );
  return [
    `Each run had ${agents}, which ${code ? `ran the code in ${code}` : 'performed a synthetic workload'}.`,
    describeFixed(
      'The agents’ fixed parameters',
      all.map(({ settings = {} }) => settings),
    ),
    populations !== '' && `Individual parameters were ${populations}.`,
  ];
}

function describeTeam(all: Settings, questionCounts: readonly number[]): readonly (string | false)[] {
  const groups = all.flatMap(({ agents = [] }) => agents);
  const size = either(
    all,
    ({ teamSize, agents = [] }) => teamSize ?? agents.reduce((sum, { count = 1 }) => sum + count, 0),
  );
  const scripted = [...Map.groupBy(groups, ({ says }) => says)].filter(
    ([says, own]) => says !== undefined && own.some(({ count }) => count !== 0),
  );
  const voters = either(all, ({ ask: { vote = 0 } = {} }) => {
    if (vote === 'auto') return 'a weighted vote';
    return vote > 1 ? `a vote of ${vote} agents` : 'the team’s lead agent';
  });
  const lies = groups.flatMap((group) => group.lies ?? []);
  const [rated, voted] = (['rateShare', 'voteShare'] as const).map((key) =>
    either(all, ({ ask }) => (ask?.[key] === undefined ? undefined : percent(ask[key]))),
  );
  const questions = `${joinWords(questionCounts, 'or')} ${questionCounts.every((count) => count === 1) ? 'question' : 'questions'}`;
  return [
    `A team of ${size} agents, defined in ${joinWords(groups.map(({ file, replies }) => fileName(file ?? replies) ?? 'the scenario as synthetic agents'))}, ran on ${either(all, ({ peers }) => peers)} nodes.`,
    ...scripted.map(
      ([says, own]) =>
        `Of these agents, ${either(own, ({ count = 'a group' }) => count)} always gave the fixed answer “${says}”, which costs no LLM call and no tokens.`,
    ),
    `The team was asked ${questions} from ${either(all, ({ cases }) => (typeof cases === 'object' ? 'a synthetic set' : fileName(cases)))} one after the other, and ${voters} decided ${voted ? `about ${voted} of the answers` : 'each answer'}.`,
    lies.length > 0 && `The kinds of lying agents were ${joinWords(lies)}.`,
    rated !== '' && `A simulated user rated ${rated} of the answers, without errors.`,
  ];
}

function describeGraph(all: Settings): string | false {
  const topologies = all.flatMap(({ topology }) => topology ?? []);
  const graphs = [...Map.groupBy(topologies, ({ kind }) => kind)].map(([kind, own]) => {
    const degree = `with a mean degree of ${either(own, meanDegreeOf)}`;
    return {
      all: 'a complete graph',
      grid: 'a two-dimensional torus with four neighbours per agent',
      ring: `a ring lattice ${degree}`,
      random: `an Erdős–Rényi random graph ${degree}`,
      'scale-free': `a Barabási–Albert scale-free graph ${degree}`,
      'small-world': `a Watts–Strogatz small-world graph ${degree} and a rewiring probability of ${either(own, ({ rewiredShare }) => rewiredShare)}`,
      file: `the graph in the edge list ${either(own, ({ path }) => fileName(path))}`,
    }[kind];
  });
  return graphs.length > 0 && `The agents were connected by ${graphs.join(', or by ')}.`;
}

function describeSpace(all: Settings): readonly (string | false)[] {
  const spaces = all.flatMap(({ space }) => space ?? []);
  const size = either(spaces, ({ width, height }) => `${width} by ${height}`);
  const kind = either(spaces, ({ kind, neighbourhood }) =>
    kind === 'grid'
      ? `a grid with ${neighbourhood === 'von-neumann' ? 'von Neumann' : 'Moore'} neighbourhoods`
      : 'a continuous space',
  );
  const edges = either(spaces, ({ wrap = true }) => (wrap ? 'periodic' : 'closed'));
  const fields = Object.keys(all[0]?.fields ?? {}).map((name) => {
    const share = (key: 'decay' | 'diffusion') => either(all, ({ fields }) => percent(fields?.[name]?.[key]));
    return (
      all.some(({ fields }) => fields?.[name]?.decay || fields?.[name]?.diffusion) &&
      `In each step, ${share('diffusion')} of the field “${name}” diffused to the eight adjacent cells, and ${share('decay')} decayed.`
    );
  });
  return [
    spaces.length > 0 && `The agents moved in ${kind}, of size ${size} and with ${edges} boundaries.`,
    ...fields,
  ];
}

function describeNetwork(all: Settings): readonly (string | false)[] {
  const links = all.flatMap(({ network }) => network ?? []);
  const faults = either(all, ({ faults = [] }) => joinWords(faults.map(describeFault)) || undefined);
  const uplink = either(links, ({ uplinkBytesPerSecond }) => uplinkBytesPerSecond);
  return [
    links.length > 0 &&
      `The latency of a link was ${either(links, ({ latency }) => describeLatency(latency))}.`,
    links.some(({ jitterShare }) => jitterShare) &&
      `Jitter added up to ${either(links, ({ jitterShare }) => percent(jitterShare))} to the latency.`,
    links.some(({ lossShare }) => lossShare) &&
      `Links lost ${either(links, ({ lossShare }) => percent(lossShare))} of the packets.`,
    uplink !== '' && `Each node could send ${uplink} bytes per second.`,
    faults !== '' && `We injected ${faults}.`,
    all.some(({ churn }) => churn?.share) &&
      `Churn made ${either(all, ({ churn }) => percent(churn?.share))} of the nodes leave and return repeatedly.`,
  ];
}

function describeLatency(latency: Latency): string {
  switch (latency.kind) {
    case 'constant':
      return `${latency.ms} ms`;
    case 'uniform':
      return `uniformly distributed between ${latency.minMs} and ${latency.maxMs} ms`;
    case 'normal':
      return `normally distributed with a mean of ${latency.meanMs} ms and a standard deviation of ${latency.deviationMs} ms`;
    case 'lognormal':
      return `log-normally distributed with a median of ${latency.medianMs} ms and σ = ${latency.sigma}`;
    case 'pareto':
      return `Pareto-distributed with a minimum of ${latency.minMs} ms and a shape of ${latency.shape}`;
    case 'regions':
      return `taken from a matrix of ${latency.ms.length} regions`;
    case 'geographic':
      return `proportional to geographic distance, plus an access delay of ${latency.accessMs} ms`;
  }
}

function describeFault(fault: FaultEntry): string {
  const { kind, fromMs, untilMs } = fault;
  const packets = `${percent(fault.share)} of the packets`;
  const nodes = `${percent(fault.peerShare)} of the nodes`;
  const words: Record<string, string> = {
    drop: `the loss of ${packets}${fault.peerShare === undefined ? '' : ` at ${nodes}`}`,
    duplicate: `the duplication of ${packets}`,
    reorder: `the reordering of ${packets}`,
    slow: `a delay of ${fault.delayMs} ms at ${nodes}`,
    silent: `an outage of ${nodes}`,
    islands: `a network partition into ${fault.count} parts`,
    'one-way': `a one-way partition of ${nodes}`,
    rotating: `a network partition into ${fault.count} parts that changed every ${seconds(fault.everyMs)}`,
  };
  const start = fromMs === undefined ? '' : ` from ${seconds(fromMs)}`;
  return `${words[kind] ?? kind}${start}${untilMs === undefined ? '' : ` until ${seconds(untilMs)}`}`;
}

function describePhases(all: Settings): readonly (string | false)[] {
  const phases = all.flatMap((scenario) => scenario.phases ?? []);
  const time = (key: keyof PeersScenario['phases']) => either(phases, (phase) => seconds(phase[key]));
  if (phases.length === 0) return [];
  if (all[0]?.agents !== undefined) return ['A run ended after the last answer.'];
  const until = either(all, ({ until }) => {
    if (typeof until !== 'object') return until && `the condition “${until}” was met`;
    const { metric, atLeast, atMost } = until;
    const bounds = [
      atLeast !== undefined && `at least ${atLeast}`,
      atMost !== undefined && `at most ${atMost}`,
    ];
    return `“${metric}” was ${joinWords(bounds.filter(Boolean))}`;
  });
  if (all[0]?.steps !== undefined) {
    const timed = all.filter(({ mode }) => mode !== 'stepped');
    return [
      `In each step, all agents acted ${either(all, ({ activation }) => (activation === 'simultaneous' ? 'simultaneously' : `${activation === 'sequential' ? 'one after the other, ' : ''}in a new random order`))}.`,
      all[0]?.stages !== undefined &&
        `That applied to each of the stages ${either(all, ({ stages }) => stages?.join(', '))}, in this order.`,
      timed.length > 0 &&
        `With a network, a step took ${either(timed, ({ stepMs = defaultStepMs }) => seconds(stepMs))} of simulated time.`,
      `A run lasted ${until === '' ? 'for' : `until ${until}, but for at most`} ${either(all, ({ steps }) => steps)} steps, and metrics were read at its end.`,
    ];
  }
  return [
    `Agents joined during the first ${time('bootMs')} of simulated time.`,
    `The run then continued ${until === '' ? 'for' : `until ${until}, but for at most`} ${time('runMs')}.`,
    phases.some(({ settleMs }) => settleMs > 0)
      ? `Metrics were read after a further ${time('settleMs')}.`
      : 'Metrics were read at its end.',
  ];
}
