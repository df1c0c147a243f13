/** A team of agent processes on three real nodes, of which the lead and one member get `kill -9` during a job. */
import { expect, onTestFinished, test } from 'vitest';
import type { ToolPrompt } from '../../harness/plausible-model.ts';
import { openWorkshop } from '../llm/workshop.ts';
import { office, replyAsOffice } from './office.ts';
import { task } from './team-world.ts';

const tasks = [
  task('law-0', 'State the law'),
  task('payroll-0', 'State the table', 1),
  task('contracts-0', 'State the contracts', 2),
];

test('the job completes, and no finished subtask is done again', async () => {
  const steps: string[] = [];
  const lastTaskStarted = Promise.withResolvers<void>();
  const killed = Promise.withResolvers<void>();
  async function reply({ system, text: prompt }: ToolPrompt) {
    if (prompt.includes('{"notes"')) return { text: '{"notes": [1]}' };
    const own = /^`+ your task\n(.*)$/m.exec(prompt)?.[1];
    let kind: 'plan' | 'ballot' | 'text' = 'text';
    if (prompt.includes('{"plan"')) kind = 'plan';
    else if (prompt.includes('{"choice"')) kind = 'ballot';

    // An agent measures its server's context window once, with a padded copy of a prompt.
    const isProbe = prompt.includes(' . . . . .');
    if (!isProbe && (own !== undefined || kind === 'plan')) steps.push(own ?? kind);
    if (own === tasks[2]!.task) {
      lastTaskStarted.resolve();
      await killed.promise;
    }
    if (own !== undefined) return { text: system.split('\n')[1]! };
    const answer =
      kind === 'plan' ? { plan: { action: 'split', tasks } } : replyAsOffice({ kind, system, prompt });
    return { text: typeof answer === 'string' ? answer : JSON.stringify(answer) };
  }
  const shop = await openWorkshop([{}, {}, {}], { scripts: { office: reply } });
  onTestFinished(() => shop.stop());
  const roles = Object.entries({ ...office, spare: office.contracts });
  const processes = new Map(
    roles.map(([name, role], at) => {
      const file = shop.write(name, { ...role, model: shop.model('office') });
      return [name, shop.ampmesh(['agent', 'run', file], { node: at % 3 })];
    }),
  );
  const dids = await Promise.all([...processes].map(([name, child]) => child.joined(`${name}-0`)));
  const countAble = async () =>
    (await shop.asker.listAgents(dids)).filter((agent) => agent.capabilities.length > 0).length;
  await expect.poll(countAble).toBe(roles.length);

  const question = 'What does the company handbook say on vacation days?';
  const names = roles.flatMap(([name]) => ['--agent', name]);
  const asked = shop.ampmesh(['ask', question, ...names, '--json'], { node: 0 });
  await Promise.race([lastTaskStarted.promise, asked.ended]);
  await Promise.all(['handbook', 'contracts'].map((name) => processes.get(name)!.kill('SIGKILL')));
  killed.resolve();

  const { exitCode, stdout, stderr } = await asked.ended;
  expect(exitCode, stderr + stdout).toBe(0);
  const { answer, team } = JSON.parse(stdout);
  expect(answer).toMatch(/^You get 30 vacation days/);
  expect(team).toMatchObject({
    leads: ['handbook-0', expect.any(String)],
    coalition: [{ doneBy: 'law-0' }, { doneBy: 'payroll-0' }, { doneBy: 'spare-0' }],
    vote: { outcome: '30 days' },
  });
  expect(steps).toEqual(['plan', ...tasks.map((task) => task.task), tasks[2]!.task]);
});
