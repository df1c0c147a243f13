/** A TypeScript, a Python and a YAML agent that share one model, on four real nodes. */

import { spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type AgentDefinition, defineAgent, defineSkill, startAgents } from '../../../client.ts';
import { bin } from '../../harness/command.ts';
import { until } from '../../harness/nodes.ts';
import type { useScene } from '../../node/model-sharing/scene.ts';
import { openSharedVenv } from '../../python/venv.ts';

type Scene = ReturnType<typeof useScene>;

const answer = defineSkill({ name: 'answer', description: 'Answers a question of geography' });
const thinker = defineAgent({
  name: 'ts',
  budget: { calls: 50 },
  skills: [answer.handle((text, self) => self.llm(text))],
  onBid: ({ goal }, self) => self.llm(`Your chance to do this right: ${goal}`, { choices: [0.1, 0.5, 0.9] }),
  onClaim: ({ text }, self) => self.llm(`Claim: ${text}`, { choices: ['support', 'dispute'] }),
  onBallot: ({ question, options }, self) => self.llm(question, { choices: options }),
});

export const capital = answer.with('Capital of Italy? One word.');
export const vote = { question: 'Is Rome in Italy?', options: ['yes', 'no'], voters: ['ts', 'py', 'yaml-0'] };

export async function startOn(scene: Scene, at: number, definition: AgentDefinition) {
  const { agentUrl: url, agentToken: token } = scene.mesh.nodes[at]!;
  const [agent] = await startAgents([definition], { nodes: [{ url, token }] });
  scene.atEnd(() => agent!.stop(0));
  return agent!;
}

/** Resolves with a requester on the node of the model. */
export async function startTrio(scene: Scene, url: string, model: string) {
  await scene.start(4, []);
  scene.share(0, 'server', { url, price: { in: 1_000, out: 2_000 } });
  await scene.untilListed(model, 1);

  function run(at: number, command: string, ...words: string[]): void {
    const { httpUrl, agentToken } = scene.mesh.nodes[at]!;
    const env = { ...process.env, AMPMESH_NODE: httpUrl, AMPMESH_TOKEN: agentToken, PYTHONPATH: 'python' };
    const child = spawn(command, words, { env, stdio: ['ignore', 'ignore', 'inherit'] });
    scene.atEnd(() => child.kill('SIGKILL'));
  }

  const file = join(scene.mesh.folder, 'yaml.yaml');
  writeFileSync(file, `can: Translates words into French\nmodel: mesh/${model}\nbudget: { calls: 50 }\n`);
  run(2, (await openSharedVenv()).python, join(import.meta.dirname, 'python_thinker.py'));
  run(3, process.execPath, bin, 'agent', 'run', file);
  await startOn(scene, 1, thinker);

  const chair = await startOn(scene, 0, defineAgent({ name: 'chair' }));
  await until(async () => {
    const known = await chair.agent.listAgents();
    return vote.voters.every((name) =>
      known.some((agent) => agent.name === name && agent.capabilities.length > 0),
    );
  });
  await until(async () =>
    (await chair.broadcast('Who translates words into French?')).some(({ name }) => name === 'yaml-0'),
  );
  return chair;
}
