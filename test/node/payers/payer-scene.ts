/** Real nodes with two people, and a provider whose log is the oracle. Each prompt begins with the name of its payer. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import type { StartAgentsInit } from '../../../client/define/index.ts';
import { startThinAgent } from '../../../client/thin/index.ts';
import {
  type AgentDefinition,
  createAgentKey,
  defineAgent,
  type RunningAgent,
  startAgents,
} from '../../../client.ts';
import type { UsageReport } from '../../../protocol/models/usage-report.ts';
import { openSharedVenv } from '../../python/venv.ts';
import { useScene } from '../model-sharing/scene.ts';

export function usePayerScene() {
  const scene = useScene({ loadThinAgents: async () => startThinAgent });
  const addressOf = (at: number, token = scene.mesh.nodes[at]!.agentToken) => ({
    url: scene.mesh.nodes[at]!.agentUrl,
    token,
  });

  async function startAgent(
    at: number,
    definition: AgentDefinition,
    { token, ...init }: StartAgentsInit & { readonly token?: string | undefined } = {},
  ): Promise<RunningAgent> {
    const connect = async () => ({ nodes: [addressOf(at, token)], key: await createAgentKey() });
    const [running] = await startAgents([defineAgent(definition)], {
      connect,
      onWarning: () => undefined,
      ...init,
    });
    scene.atEnd(() => running!.stop(0));
    return running!;
  }

  /** Runs `agents.py`. Resolves with a function that ends it. */
  async function startPython(at: number, role: string): Promise<() => unknown> {
    const { url, token } = addressOf(at);
    const env = { ...process.env, AMPMESH_NODE: url, AMPMESH_TOKEN: token };
    const args = [join(import.meta.dirname, 'agents.py'), role];
    const child = spawn((await openSharedVenv()).python, args, {
      env,
      stdio: ['ignore', 'ignore', 'inherit'],
    });
    scene.atEnd(() => child.kill('SIGKILL'));
    // A killed agent would stay in the directory, and get calls by description.
    return () => child.kill() && once(child, 'exit');
  }

  async function readUsage(
    at: number,
    query: string,
    token = scene.mesh.nodes[at]!.token,
  ): Promise<UsageReport> {
    const response = await scene.call(at, `GET /shared-models/usage?${query}`, undefined, { token });
    return response.json() as Promise<UsageReport>;
  }

  return { ...scene, addressOf, startAgent, startPython, readUsage };
}
