/** A TypeScript and a Python agent with the same skills, which pass their input to the first shared LLM. */
import { execFile, spawn } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import * as z from 'zod';
import type { UsageLine } from '../../../client/models/index.ts';
import { defineAgent, defineSkill } from '../../../client.ts';
import type { Usage } from '../../../protocol/models/thinking.ts';
import type { ModelUsage } from '../../../protocol/models/usage-report.ts';
import { startOn } from '../../client/llm/trio.ts';
import { bin } from '../../harness/command.ts';
import { until } from '../../harness/nodes.ts';
import type { useScene } from '../../node/model-sharing/scene.ts';
import { openSharedVenv } from '../../python/venv.ts';

type Scene = ReturnType<typeof useScene>;
export type Askers = Awaited<ReturnType<typeof startAskers>>;

const skills = {
  text: defineSkill({ name: 'text', description: 'Returns a text' }),
  choice: defineSkill({ name: 'choice', description: 'Returns a choice' }),
  order: defineSkill({ name: 'order', description: 'Returns an order' }),
};
const schema = z.object({ due: z.iso.date(), zip: z.string().regex(/^\d{5}$/) });

export async function startAskers(scene: Scene) {
  function run(command: string, ...words: string[]): void {
    const { httpUrl, agentToken } = scene.mesh.nodes[0]!;
    const env = { ...process.env, AMPMESH_NODE: httpUrl, AMPMESH_TOKEN: agentToken };
    const child = spawn(command, words, { env, stdio: 'ignore' });
    scene.atEnd(() => child.kill('SIGKILL'));
  }

  run((await openSharedVenv()).python, join(import.meta.dirname, 'python_asker.py'));
  const handlers = [
    skills.text.handle((prompt, self) => self.llm(prompt)),
    skills.choice.handle((prompt, self) => self.llm(prompt, { choices: ['yes', 'no'] })),
    skills.order.handle(async (prompt, self) => JSON.stringify(await self.llm(prompt, { schema }))),
  ];
  await startOn(scene, 0, defineAgent({ name: 'ts', skills: handlers }));
  const user = await startOn(scene, 0, defineAgent({ name: 'user' }));

  const untilAble = (name: string) =>
    until(async () =>
      (await user.agent.listAgents()).some((agent) => agent.name === name && agent.capabilities.length > 0),
    );
  await untilAble('py');

  return {
    run,
    user,
    untilAble,
    ask: (to: string, skill: keyof typeof skills, prompt: string) =>
      user.call(skills[skill], prompt, { to, timeoutMs: 600_000 }),

    async askForUsage(to: string, prompt: string) {
      let usage: Usage | undefined;
      await user.call(skills.text, prompt, { to, timeoutMs: 600_000, onUsage: (last) => (usage = last) });
      return usage;
    },

    /** What the agent has billed itself, and what the node's ledger has booked. */
    async readBills(name: string) {
      const { stdout } = await promisify(execFile)(process.execPath, [
        bin,
        'agent',
        'usage',
        name,
        '--json',
      ]).catch(() => ({ stdout: '[]' }));
      const lines: UsageLine[] = JSON.parse(stdout);
      const { usage } = await scene.operate(0, 'GET /shared-models/usage?since=2000-01');
      const sum = <Row>(rows: readonly Row[], read: (row: Row) => number) =>
        rows.reduce((all, row) => all + read(row), 0);
      return [
        sum(lines, ({ tokens = 0 }) => tokens),
        sum(lines, ({ cost = 0 }) => cost),
        sum<ModelUsage>(usage, ({ inputTokens, outputTokens }) => inputTokens + outputTokens),
        sum<ModelUsage>(usage, ({ cost }) => cost),
      ];
    },
  };
}
