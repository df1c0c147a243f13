/** A mesh of real processes on this machine: nodes, and agents spread over them. */
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { extname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { readView } from '../../node/local/node-client.ts';
import { type NodeProcess, readFirstLine, spawnNode, startTimeoutMs } from '../../node/local/spawn-node.ts';
import { AmpError } from '../../protocol/errors.ts';

export interface DemoAgent {
  readonly name: string;
  /** The node that the agent joined first. It fails over to another node if that one dies. */
  readonly home: string;
}

export interface DemoMesh {
  readonly nodes: readonly NodeProcess[];
  readonly agents: readonly DemoAgent[];
  /** Start these example agents in one process, in turn on each node; resolves when the mesh knows them. */
  startAgents(names: readonly string[]): Promise<void>;
  /** End every process, agents first. */
  stop(): Promise<void>;
}

export interface DemoMeshInit {
  readonly folder: string;
  readonly nodeCount: number;
  /** @default n1, n2 and so on */
  readonly names?: readonly string[];
  readonly mesh: string;
  /** A multiplier for the agents' simulated work times. */
  readonly pace: number;
  /** Example agents to start along with the nodes, in one process: they load while the first node does. */
  readonly agents?: readonly string[];
  readonly onNode?: (name: string) => void;
  /** Called when a process exits unexpectedly. */
  readonly onEnd?: (name: string) => void;
  /** Returns a program to run instead of `ampmesh node` for the node with this number, counted from 1. */
  readonly programOf?: (number: number) => string | undefined;
}

interface LoadedAgents {
  readonly names: readonly string[];
  readonly child: ChildProcess;
  readonly joined: Promise<true>;
}

const manyAgents = fileURLToPath(new URL(`../agents/many${extname(import.meta.url)}`, import.meta.url));

export async function startDemoMesh(init: DemoMeshInit): Promise<DemoMesh> {
  mkdirSync(init.folder, { recursive: true });
  const nodes: NodeProcess[] = [];
  const agents: DemoAgent[] = [];
  const groups: ChildProcess[] = [];
  let isStopping = false;
  const watch = (name: string, child: ChildProcess): void => {
    child.once('exit', () => {
      if (!isStopping) init.onEnd?.(name);
    });
  };

  /** Starts the agents' process at once. The agents join when they receive the node addresses on stdin. */
  function loadAgents(names: readonly string[]): LoadedAgents {
    const child = spawn(process.execPath, [manyAgents, '--quiet', '--pace', String(init.pace), ...names], {
      stdio: ['pipe', 'pipe', 'pipe'],
      env: { ...process.env, AMPMESH_NODES: '-' },
    });
    groups.push(child);
    const joined = readFirstLine(
      'The agents’ process',
      child,
      child.stdout!,
      (line) => line.startsWith('{"agent"') || undefined,
    ).catch(failAsTimeout);
    // These errors surface where the result is awaited, so ignore them here.
    joined.catch(() => undefined);
    child.stdin!.on('error', () => undefined);
    return { names, child, joined };
  }

  async function joinAgents({ names, child, joined }: LoadedAgents): Promise<void> {
    const addresses = nodes.map(({ agentUrl: url, name }) => ({
      url,
      tokenFile: join(init.folder, name, 'agent-token'),
    }));
    child.stdin!.end(JSON.stringify(addresses));
    await joined;
    watch('agents', child);
    agents.push(...names.map((name, at) => ({ name, home: nodes[at % nodes.length]!.name })));
    await knownEverywhere(
      nodes,
      agents.map((agent) => agent.name),
    );
  }

  async function stop(): Promise<void> {
    isStopping = true;
    await Promise.all(groups.map(end));
    await Promise.all(nodes.map((node) => end(node.process)));
  }

  try {
    const loaded =
      init.agents === undefined || init.agents.length === 0 ? undefined : loadAgents(init.agents);
    const first = await startNodeProcess(init, 1, []);
    nodes.push(first);
    init.onNode?.(first.name);
    const rest = Array.from({ length: init.nodeCount - 1 }, (_, at) =>
      startNodeProcess(init, at + 2, first.addresses).then((node) => {
        init.onNode?.(node.name);
        return node;
      }),
    );
    nodes.push(...(await Promise.all(rest)));
    for (const node of nodes) watch(node.name, node.process);
    if (loaded !== undefined) await joinAgents(loaded);
  } catch (error) {
    await stop();
    throw error;
  }
  return { nodes, agents, startAgents: (names) => joinAgents(loadAgents(names)), stop };
}

function startNodeProcess(
  init: DemoMeshInit,
  number: number,
  bootstrap: readonly string[],
): Promise<NodeProcess> {
  const name = init.names?.[number - 1] ?? `n${number}`;
  const command = init.programOf?.(number);
  const place = { name, data: join(init.folder, name), mesh: init.mesh, bootstrap };
  return spawnNode({ ...place, swarmKey: '', isShared: true, ...(command && { command }) }).catch(
    failAsTimeout,
  );
}

/** A demo whose process does not start ends with the exit code of a timeout. */
function failAsTimeout(error: unknown): never {
  throw error instanceof AmpError ? new AmpError('AMP-1505', error.what, error.facts, error) : error;
}

/** Waits until every node lists these agents as online. It polls, because a node sends no event for a remote agent. */
export async function knownEverywhere(
  nodes: readonly NodeProcess[],
  names: readonly string[],
): Promise<void> {
  const untilMs = Date.now() + startTimeoutMs;
  for (const node of nodes) {
    for (;;) {
      const agents = await readView<{ name: string; isOnline: boolean; capabilities: string[] }[]>(
        node,
        '/agents',
      );
      const online = new Set(
        agents.filter((agent) => agent.isOnline && agent.capabilities.length > 0).map((agent) => agent.name),
      );
      if (names.every((name) => online.has(name))) break;
      if (Date.now() > untilMs) {
        const missing = names.filter((name) => !online.has(name));
        throw new AmpError(
          'AMP-1505',
          `These demo agents did not appear at the node ${node.name} within ${startTimeoutMs / 1_000} s: ${missing.join(', ')}.`,
          { missing },
        );
      }
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
  }
}

function end(child: ChildProcess): Promise<void> {
  return new Promise((resolve) => {
    if (child.exitCode !== null || child.signalCode !== null) return resolve();
    const timer = setTimeout(() => child.kill('SIGKILL'), 5_000);
    child.once('exit', () => {
      clearTimeout(timer);
      resolve();
    });
    child.kill('SIGTERM');
  });
}
