/** `ampmesh agent`: runs the user's own agents on real nodes, from an agent file or a behaviour. */

import { flushCompileCache } from 'node:module';
import { basename } from 'node:path';
import type { Command } from 'commander';
import type { AgentKind, AgentWay } from '../../apps/host/agent-kind.ts';
import { type AgentsReport, runBehaviourAgents } from '../../apps/host/run-agents.ts';
import { runKind } from '../../apps/host/run-kind.ts';
import { memberWay } from '../../apps/launch/adapters/member-flags.ts';
import { listLocalNodes } from '../../node/local/local-nodes.ts';
import { AmpError } from '../../protocol/errors.ts';
import { parseDurationMs } from '../../protocol/formatting/duration.ts';
import type { Heard, Said } from '../../protocol/programs/behaviour.ts';
import { loadBehaviour } from '../../sim/peers/load-behaviour.ts';
import { applyRuleFlags, type RuleFlags } from '../access/rule-flags.ts';
import { definesAgents } from '../agent/dev/source-files.ts';
import { addCareCommands } from '../agent/index.ts';
import { addServeFolderCommand } from '../agent/serve-folder-command.ts';
import { startOwnNode } from '../agent/start-local-node.ts';
import { findNodes, type NodeChoice } from '../connect/find-nodes.ts';
import { collect, onePoint } from '../sim/grid-flags.ts';
import { exitCodes } from '../terminal/exit.ts';
import { json, note, noteService, print, progressBar } from '../terminal/screen.ts';

interface RunFlags extends RuleFlags {
  readonly node?: string;
  readonly token?: string;
  readonly tokenFile?: string;
  readonly name?: string;
  readonly count: string;
  readonly first?: string;
  readonly of?: string;
  readonly set: readonly string[];
  readonly url?: string;
  readonly model?: string;
  readonly key?: string;
  readonly for?: string;
  readonly json?: boolean;
}

/** The agent adapters that command-line flags can select. */
const adapters: readonly AgentWay[] = [memberWay];

/** The maximum number of agents per command. Each holds a socket. */
const countMax = 1_000;
/** Characters of a message's content in the timeline: a line of a terminal. */
const quoteMax = 60;

export function addAgentCommand(program: Command): void {
  const agent = program
    .command('agent')
    .summary('create, run and manage agents')
    .addHelpText(
      'before',
      'Examples:\n  ampmesh agent new\n  ampmesh agent dev agents.ts\n  ampmesh agent run writer.yaml\n  ampmesh agent run my-swarm.ts --count 4\n',
    );
  addDevCommand(agent);
  const run = agent
    .command('run')
    .showHelpAfterError('(to run a program, put -- before it; add --help for examples)')
    .argument(
      '[file...]',
      "an ampmesh agent file (see docs/agents.md), CrewAI's agents.yaml, or a Claude Code subagent file. You can also give the agent code that `ampmesh sim new` wrote for the simulator",
    )
    .summary('run an LLM agent, a command, a coding agent or a simulator agent as an agent of the mesh')
    .addHelpText(
      'before',
      `Examples:
  ampmesh agent run writer.yaml             an LLM agent, until Ctrl-C
  ampmesh sim new my-swarm && ampmesh agent run my-swarm.ts --count 4
                                            four agents, on the nodes of this machine in turn, until Ctrl-C
  ampmesh agent run my-swarm.ts --node ws://10.0.0.7:7700 --token-file agent-token --first 0 --count 2 --of 4
  ampmesh agent run my-swarm.ts --node ws://10.0.0.8:7700 --token-file agent-token --first 2 --count 2 --of 4
                                            one swarm of four on two machines
  ampmesh agent run my-swarm.ts --count 2 --for 30 --json | jq .figures
`,
    )
    .option(
      '--node <name|url>',
      'names or URLs of the nodes to connect to, separated by commas. The agents are spread across these nodes, each of which limits LLM calls separately (env: AMPMESH_NODE)',
    )
    .option('--token <token>', 'access token (env: AMPMESH_TOKEN)')
    .option('--token-file <file>', 'read the access token from this file (env: AMPMESH_TOKEN_FILE)')
    .option(
      '--name <name>',
      'base name of the agents. Each agent gets a number, so "writer" becomes "writer-0" (default: the file\'s name)',
    )
    .option(
      '--with <people>',
      'the people and groups that may send the agents work (default: the whole mesh)',
    )
    .option('--daily <n>', "limit each person's requests in a UTC day")
    .option('--count <n>', 'number of agents to run on this machine', '1')
    .option(
      '--first <n>',
      'number in the name of the first agent. For example, 2 gives "writer-2", "writer-3" and so on (default: the lowest unused number)',
    )
    .option(
      '--of <n>',
      'total number of agents, if you run a simulator agent on several machines (default: the sum of --first and --count)',
    )
    .option(
      '--set <name=value>',
      'set a parameter of a simulator agent, or fill a placeholder in a CrewAI file. You can repeat this flag',
      collect,
      [],
    )
    .option('--url <url>', 'URL of the model server, for agents from a CrewAI or Claude Code file')
    .option('--model <name>', 'name of the model, for agents from a CrewAI or Claude Code file')
    .option(
      '--key <place>',
      'where to read the API key: env:NAME for an environment variable, or file:PATH for a file',
    )
    .option('--for <time>', 'stop after this time, such as 30s or 2h (default: run until Ctrl-C)')
    .option('--json', 'print the result as JSON, and do not print the timeline of events')
    .action(runCommand);
  for (const way of adapters) way.addFlags(run);
  addCareCommands(agent);
  addServeFolderCommand(agent);
  for (const command of agent.commands) command.exitOverride();
}

function addDevCommand(agent: Command): void {
  agent
    .command('dev')
    .argument(
      '[path...]',
      'TypeScript or Python files that define agents, or folders with such files (default: this folder)',
    )
    .summary(
      'run your own agents, reload them on edits, and print the timeline, their calls and their logs. Starts a node if none is running',
    )
    .addHelpText(
      'before',
      'Examples:\n  ampmesh agent dev\n  ampmesh agent dev agents.ts checker.py --quiet --for 10s\n',
    )
    .option('--node <name|url>', 'name or URL of the node to connect to (env: AMPMESH_NODE)')
    .option('--token-file <file>', 'read the access token from this file (env: AMPMESH_TOKEN_FILE)')
    .option('--messages', 'also print each raw message that the agents send and receive')
    .option('--timeline', 'print only the timeline and what the agents log')
    .option('--quiet', 'print only what the agents log, and their errors')
    .option(
      '--environment <name>',
      'run in this environment; "default" shares the calls and state of production (env: AMPMESH_ENVIRONMENT; default: one of your own beside a deployment of the same agents)',
    )
    .option(
      '--graph <own|common>',
      'with "common", the environment shares the knowledge graph and traces of production (env: AMPMESH_GRAPH; default: as before, at first own)',
    )
    .option('--no-watch', 'do not reload, and exit if the agents cannot run')
    .option(
      '--for <time>',
      'stop this long after the agents have started, such as 30s (default: run until Ctrl-C)',
    )
    .action(runDevCommand);
}

async function runDevCommand(
  paths: readonly string[],
  flags: NodeChoice & { readonly watch: boolean; readonly for?: string },
): Promise<void> {
  const seconds = readSeconds(flags.for);
  const { runDev } = await import('../agent/dev/run-dev.ts');
  const { signal, force, forget } = stopOnSignals(undefined);
  const elapsed = new AbortController();
  const onReady = () => seconds && setTimeout(() => elapsed.abort(), seconds * 1_000).unref();
  await runDev(paths.length > 0 ? paths : ['.'], {
    ...flags,
    signal: AbortSignal.any([signal, elapsed.signal]),
    force,
    onReady,
  }).finally(forget);
}

function readSeconds(time: string | undefined): number | undefined {
  const seconds = time === undefined ? undefined : (parseDurationMs(time, 's') ?? 0) / 1_000;
  if (seconds === undefined || seconds > 0) return seconds;
  throw new AmpError('AMP-1502', `--for must be a time like 30s or 2h, not "${time}".`);
}

async function runCommand(words: readonly string[], flags: RunFlags): Promise<void> {
  const count = readWhole('--count', flags.count, 1, countMax);
  const first = readWhole('--first', flags.first ?? '0', 0, Number.MAX_SAFE_INTEGER - countMax);
  const of = flags.of === undefined ? first + count : readWhole('--of', flags.of, first + count);
  const seconds = readSeconds(flags.for);
  const isJson = flags.json === true;
  const kinds = await openKinds(words, flags);
  if (kinds.length > 0) return runAgentsOf(kinds, flags, { first, count, seconds }, flags);
  const path = words[0]!;
  if (definesAgents(path)) {
    throw new AmpError('AMP-1502', `${path} defines agents. Run them with "ampmesh agent dev ${path}".`);
  }
  const behaviour = loadBehaviour(path, onePoint(flags.set));
  const nodes = applyRuleFlags(findNodes(flags, 'agent'), flags);
  const abort = stopOnSignals(seconds);
  const report = await runBehaviourAgents({
    behaviour,
    nodes,
    name: flags.name ?? basename(path).replace(/\.[^.]*$/, ''),
    first,
    count,
    of,
    signal: abort.signal,
    watch: isJson
      ? {}
      : {
          joined: ({ name, did }, node) => note(`${name} joined ${node.name} as ${did}`),
          said: (name, message) => note(`${name} says ${describeSent(message)}`),
          heard(name, message) {
            const words = describeReceived(message);
            if (words !== undefined) note(`${name} hears ${words}`);
          },
        },
  }).finally(abort.forget);
  print(...(isJson ? [json(report)] : describeReport(report)));
}

/** Validates and loads the agents to run, before any connection is made. Returns none for a behaviour file. */
async function openKinds(paths: readonly string[], flags: RunFlags): Promise<readonly AgentKind[]> {
  const dashesAt = process.argv.indexOf('--');
  const command = dashesAt < 0 ? [] : process.argv.slice(dashesAt + 1);
  for (const way of adapters) {
    const kind = await way.open({ ...flags }, command);
    if (kind !== undefined) return [kind];
  }
  if (paths.length === 0) {
    throw new AmpError('AMP-1502', 'Name the agent’s file; `ampmesh agent new` writes one.');
  }
  const behaviour = paths.find((path) => !/\.(ya?ml|md)$/i.test(path));
  if (paths.length > 1 && (behaviour ?? flags.name) !== undefined) {
    throw new AmpError(
      'AMP-1502',
      `${behaviour ?? '--name'} cannot be used with several files. Start them one at a time.`,
    );
  }
  if (behaviour !== undefined) return [];
  const { openModelKind } = await import('../../apps/launch/yaml/llm-agent-kind.ts');
  const sources = await (await import('../agent/agent-sources.ts')).readAgentSources(paths, flags);
  if (sources.length > 1 && flags.name !== undefined) {
    throw new AmpError(
      'AMP-1502',
      `--name cannot be used with ${paths[0]}, because that file defines several agents.`,
    );
  }
  const kinds: AgentKind[] = [];
  try {
    for (const { path, text } of sources) {
      kinds.push(await openModelKind(path, note, text));
      if (new Set(kinds.map(({ name }) => name)).size < kinds.length) {
        throw new AmpError(
          'AMP-1502',
          `${path} has the same agent name as an earlier file. Give it another \`name\`.`,
        );
      }
    }
    return kinds;
  } catch (error) {
    await closeAll(kinds);
    throw error;
  }
}

async function closeAll(kinds: readonly AgentKind[]): Promise<void> {
  await Promise.all(kinds.map((kind) => kind.close?.()));
}

/** Runs until Ctrl-C, on a node of its own if this machine has none. */
export async function runAgentsOf(
  kinds: readonly AgentKind[],
  flags: NodeChoice & Pick<RunFlags, 'name' | 'first'>,
  told: { readonly first: number; readonly count: number; readonly seconds: number | undefined },
  // For the node's gate. Shared folders, models and tools enforce their own rules.
  rule: RuleFlags = {},
): Promise<void> {
  const abort = stopOnSignals(told.seconds);
  abort.signal.addEventListener(
    'abort',
    () => flags.json || note('Finishing the running tasks; Ctrl-C again stops at once.'),
  );
  const failed = new AbortController();
  let stopNode: (() => Promise<void>) | undefined;
  let runs: readonly ReturnType<typeof runKind>[] | undefined;
  try {
    const areNodesNamed = (flags.node ?? process.env.AMPMESH_NODE) !== undefined;
    if (!areNodesNamed && listLocalNodes().length === 0) stopNode = await startOwnNode(abort.signal);
    const nodes = applyRuleFlags(findNodes(flags, 'agent'), rule);
    noteService();
    // Node.js writes its code cache at exit, which a killed process never reaches.
    flushCompileCache();
    runs = kinds.map((kind, at) =>
      runKind({
        kind,
        nodes,
        spreadFrom: areNodesNamed ? at * told.count : undefined,
        name: flags.name,
        first: flags.first === undefined ? undefined : told.first,
        count: told.count,
        drain: abort.signal,
        signal: AbortSignal.any([abort.force, failed.signal]),
        ...(flags.json === true ? {} : { note: (name, line) => note(`${name} ${line}`) }),
        warn: (name, line) => note(`${name}: ${line}`),
        progress: progressBar,
      }),
    );
    const agents = (await Promise.all(runs)).flat();
    if (flags.json === true) print(json({ agents }));
  } finally {
    failed.abort();
    await (runs === undefined ? closeAll(kinds) : Promise.allSettled(runs));
    await stopNode?.();
    abort.forget();
  }
}

function readWhole(flag: string, text: string, min: number, max = Number.MAX_SAFE_INTEGER): number {
  const value = Number(text);
  if (Number.isSafeInteger(value) && value >= min && value <= max) return value;
  const range = max === Number.MAX_SAFE_INTEGER ? `from ${min}` : `from ${min} to ${max}`;
  throw new AmpError('AMP-1502', `${flag} must be a whole number ${range}, not "${text}".`);
}

/** The first SIGINT or SIGTERM, or the end of `--for`, aborts `signal`. Another one aborts `force`. */
function stopOnSignals(seconds: number | undefined) {
  const abort = new AbortController();
  const force = new AbortController();
  const onTerminate = () => (abort.signal.aborted ? force : abort).abort();
  const timer = seconds === undefined ? undefined : setTimeout(() => abort.abort(), seconds * 1_000);
  const onInterrupt = () => {
    process.exitCode = exitCodes.interrupted;
    onTerminate();
  };
  process.on('SIGINT', onInterrupt);
  process.on('SIGTERM', onTerminate);
  return {
    signal: abort.signal,
    force: force.signal,
    forget() {
      clearTimeout(timer);
      process.off('SIGINT', onInterrupt);
      process.off('SIGTERM', onTerminate);
    },
  };
}

/** Formats a sent message as one line of the timeline. */
export function describeSent(message: Said): string {
  const { to } = message as { to?: string | { capability?: string; space?: string } };
  const whom = typeof to === 'object' ? (to.capability ?? to.space) : to;
  return `${message.type}${whom === undefined ? '' : ` to ${whom}`}${quoteContent(message)}`;
}

/** Describes a received message. Only dead-letter receipts are shown, because the others would flood the output. */
export function describeReceived(message: Heard): string | undefined {
  const { type, from, name, reason, level } = message;
  if (type === 'receipt') return level === 'dead' ? `that a message had no recipient (${reason})` : undefined;
  if (type === 'error') return `an error: ${message.message}`;
  return `${type}${from === undefined ? '' : ` from ${name ?? from}`}${quoteContent(message)}`;
}

function quoteContent({ content }: Said): string {
  if (content === undefined) return '';
  const text = typeof content === 'string' ? content : JSON.stringify(content);
  return `: ${text.length > quoteMax ? `${text.slice(0, quoteMax)}…` : text}`;
}

function describeReport({ agents, figures }: AgentsReport): readonly string[] {
  const list = (counts: Readonly<Record<string, number>>) =>
    Object.entries(counts)
      .map(([what, count]) => `${count} ${what}`)
      .join(', ') || 'nothing';
  const lines = agents.map(({ name, said, heard }) => `${name} said ${list(said)}; heard ${list(heard)}`);
  return [...lines, `counted: ${list(figures)}`];
}
