/** Chooses the nodes for an agent file by the resources that it needs. */
import { type MachineResources, type NodeAccess, readView } from '../../../node/internal.ts';
import { AmpError } from '../../../protocol/errors.ts';
import type { AgentFile } from './agent-fields.ts';

/** Timeout for a node's reply, kept short because a user is waiting. */
const answerMs = 10_000;

/**
 * The order stays as it is, so that all agents of a machine meet at one scheduler, unless the user names several nodes.
 * @throws AmpError AMP-2104 with what each node lacks
 */
export async function placeAgents(
  { name, needs }: AgentFile,
  nodes: readonly NodeAccess[],
): Promise<readonly NodeAccess[]> {
  if (needs === undefined) return nodes;
  const lacks = await Promise.all(nodes.map((node) => findLack(node, needs)));
  // Do not fail over to other nodes, because they may lack the required resources.
  const fitting = nodes.filter((_, at) => lacks[at] === undefined).map(({ foundAmong: _, ...node }) => node);
  if (fitting.length === 0) {
    throw new AmpError('AMP-2104', `No node has the resources that ${name} needs. ${lacks.join(' ')}`);
  }
  return fitting;
}

async function findLack(
  node: NodeAccess,
  { gpuMemory = 0, model = [], tools = [] }: NonNullable<AgentFile['needs']>,
): Promise<string | undefined> {
  try {
    const { has } = await readView<{ has: MachineResources }>(node, '/resources', {
      signal: AbortSignal.timeout(answerMs),
    });
    const lacking = [
      ...(has.gpuMemoryMiB < gpuMemory ? [`gpu-memory=${gpuMemory / 1_024}GB`] : []),
      ...model.filter((name) => !has.models.includes(name)).map((name) => `model=${name}`),
      ...tools.filter((tool) => !has.tools.includes(tool)).map((tool) => `tool=${tool}`),
    ];
    return lacking.length === 0 ? undefined : `The node ${node.name} lacks ${lacking.join(', ')}.`;
  } catch (error) {
    if (error instanceof AmpError) return error.what;
    throw error;
  }
}
