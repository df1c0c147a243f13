/** Connections for workers and for commands that start a node if needed. */
import { hostname } from 'node:os';
import { type Agent, connectAgent, createAgentKey } from '../../client/connection/index.ts';
import { followAddress, listLocalNodes } from '../../node/local/local-nodes.ts';
import { startLastingNode } from '../agent/start-local-node.ts';
import { findNodes, type NodeChoice } from '../connect/find-nodes.ts';
import { note, noteService } from '../terminal/screen.ts';

/** Starts a node unless one is running or named, as `ampmesh mcp` does. */
export async function ensureNode(flags: NodeChoice): Promise<void> {
  if ((flags.node ?? process.env.AMPMESH_NODE) === undefined && listLocalNodes().length === 0) {
    note(await startLastingNode());
  }
}

/** The name of the node that a command uses, if that runs on this machine and was given one. Otherwise the host's name. */
export function findMachineName(flags: NodeChoice): string {
  const nodes = listLocalNodes().length === 0 ? [] : findNodes(flags, 'agent');
  const [node] = nodes;
  return node?.keyFile === undefined || node.name === 'node' ? hostname() : node.name;
}

/** Connects a worker that runs until it is stopped. The worker fails over between nodes and never gives up. */
export async function connectWorker(flags: NodeChoice, { isLasting = true } = {}): Promise<Agent> {
  const agent = await connectAgent({
    nodes: findNodes(flags, 'agent').map(followAddress),
    name: `${findMachineName(flags).slice(0, 50)}-${process.pid}`,
    key: await createAgentKey(),
    transient: true,
    reachMs: 5_000,
    reconnectMs: Number.POSITIVE_INFINITY,
  });
  if (isLasting) noteService();
  agent.on('down', (reason) =>
    note(
      `Lost the connection to the node (${reason}). Trying ${flags.node ?? 'the nodes of this machine'} until one answers.`,
    ),
  );
  agent.on('up', () => note('Attached again.'));
  return agent;
}
