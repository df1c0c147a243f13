/** The metrics, budgets and errors of defined agents in a scenario. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import type { CallModel } from '../../../sim/llm/index.ts';
import { openScenario } from '../../../sim/scenario/built-in.ts';
import { planRuns } from '../../../sim/scenario/run-task.ts';
import { runTasks } from '../../../sim/scenario/runner.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-studies-'));
afterAll(() => rmSync(folder, { recursive: true }));
let studyCount = 0;

const withLlm = { languageModels: { default: { url: 'http://model.invalid/v1', name: 'small' } } };
const callModel: CallModel = async () => ({ text: 'yes', tokenCount: 10 });

async function measure(source: string, keys: object = {}) {
  const name = `study-${studyCount++}`;
  const program = join(folder, `${name}.ts`);
  writeFileSync(program, `import { defineAgent, defineSkill } from 'ampmesh';\n${source}`);

  const file = join(folder, `${name}.yaml`);
  const phases = { bootMs: 500, runMs: 40_000, settleMs: 0 };
  writeFileSync(
    file,
    JSON.stringify({ name, question: '?', model: 'peers', peers: 3, phases, program, ...keys }),
  );

  const [run] = await runTasks(planRuns(openScenario(file), {}, [1]), { callModel });
  return run!.result.metrics;
}

test('a metric is the mean of the last values that the machines have measured', async () => {
  const metrics = await measure(`
    export const agents = [1, 2, 6].map((last) => defineAgent({
      name: 'agent-' + last,
      onStart(self) { self.measure('level', 100); self.measure('level', last); },
    }));`);

  expect(metrics.level).toBe(3);
});

test('a run goes on after each onStart has returned, and an endless one keeps its metrics', async () => {
  const metrics = await measure(`
    export const late = defineAgent({
      name: 'late',
      onStart(self) { setTimeout(() => self.measure('late', 1), 30_000); },
    });
    export const endless = defineAgent({
      name: 'endless',
      async onStart(self) { for (;;) { self.measure('alive', 1); await self.sleep(5000); } },
    });`);

  expect(metrics).toMatchObject({ late: 1, alive: 1 });
});

test('work within its budgets finishes, also if the model has no price', async () => {
  const metrics = await measure(
    `const judge = defineSkill({ name: 'judge', description: 'Judges a text' });
    export const critic = defineAgent({
      name: 'critic',
      budget: { tokens: 40, cost: 1 },
      skills: [judge.handle((text, self) => self.llm(text))],
    });
    export const editor = defineAgent({
      name: 'editor',
      async onStart(self) {
        const parts = { a: judge.with('a'), b: judge.with('b'), c: judge.with('c') };
        const team = await self.formCoalition({ goal: 'Judge', parts, budget: { calls: 3, tokens: 40, cost: 1 } });
        self.measure('results', Object.keys(team.results).length);
        self.measure('calls', team.usage.calls);
      },
    });`,
    withLlm,
  );

  expect(metrics).toMatchObject({ results: 3, calls: 3 });
});

test('claims become facts, and calls with a key keep their state', async () => {
  const metrics = await measure(`
    const add = defineSkill({ name: 'add', description: 'Adds one', state: { name: 'sum', initial: { sum: 0 } } });
    export const author = defineAgent({
      name: 'author',
      onFact: (_, self) => self.measure('facts', 1),
      async onStart(self) {
        await self.graph.claim('The door is open', { subject: 'door', predicate: 'state', value: 'open' });
        await self.call(add, '', { key: 'a' });
        self.measure('sum', Number(await self.call(add, '', { key: 'a' })));
      },
    });
    export const checkers = ['ada', 'bo'].map((name) => defineAgent({
      name,
      onClaim: () => 'support',
      skills: [add.handle((_, __, work) => String(++work.state.sum))],
    }));`);

  expect(metrics).toMatchObject({ facts: 1, sum: 2 });
});

test('an error of a handler ends the run with its message', async () => {
  const run = measure(
    `export const ada = defineAgent({ name: 'ada', onStart() { throw new Error('no ink'); } });`,
  );

  await expect(run).rejects.toThrow('no ink');
});
