/** The simulator behaves as real nodes do, or its report says that it did not. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test, vi } from 'vitest';
import { idOf, readAnswers, recordAnswer } from '../../../analysis/recording.ts';
import { defineAgent } from '../../../client.ts';
import type { CallModel } from '../../../sim/llm/index.ts';
import { noteIndex } from '../../../sim/peers/index-choice.ts';
import { openScenario } from '../../../sim/scenario/built-in.ts';
import { listCaveats } from '../../../sim/scenario/caveats.ts';
import { planRuns } from '../../../sim/scenario/run-task.ts';
import { runTasks } from '../../../sim/scenario/runner.ts';
import { describeSetup } from '../../../sim/scenario/setup-sentences.ts';
import { testMesh } from '../../../testing/index.ts';
import { openSharedVenv } from '../../python/venv.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-limits-'));
afterAll(() => rmSync(folder, { recursive: true }));
let fileCount = 0;

function write(text: string, ending = 'ts'): string {
  const path = join(folder, `file-${fileCount++}.${ending}`);
  writeFileSync(path, text);
  return path;
}

async function run(own: object, callModel?: CallModel) {
  const phases = { bootMs: 500, runMs: 20_000, settleMs: 0 };
  const scenario = { name: 'p', question: '?', model: 'peers', peers: 2, phases, ...own };
  const file = openScenario(write(JSON.stringify(scenario), 'yaml'));
  const runs = await runTasks(planRuns(file, {}, [1]), { callModel });
  return { file, runs, result: runs[0]!.result };
}

const committee = (declaration: string, chairExport = 'export const chair =') =>
  write(`import { defineAgent } from 'ampmesh/client';
${declaration}
export const voters = Array.from({ length: settings.size }, (_, at) => defineAgent({ name: 'v' + at, onBallot: () => 'yes' }));
${chairExport} defineAgent({
  name: 'chair',
  async onStart(self) {
    const { ballots } = await self.decide({ question: 'Go?', options: ['yes', 'no'], voters: voters.map(({ name }) => name) });
    self.measure('ballots', Object.keys(ballots).length);
  },
});`);

test.for(['export const chair =', 'export default'])(
  'agents of `%s` get the settings, and the methods count them',
  async (how) => {
    const program = committee('export const settings = { size: 3 };', how);
    const { file, runs, result } = await run({ program, settings: { size: 5 }, index: 'auto' });

    expect(result).toMatchObject({ metrics: { ballots: 5 }, agentCount: 6 });
    const setup = describeSetup(file, [runs[0]!.task.settings], {
      questions: [],
      agents: [result.agentCount!],
    });
    expect(setup.join(' ')).toMatch(/2 nodes and 6 agents.*as real nodes do/);
  },
);

test('settings that cannot reach exported agents fail the run, and a function keeps its defaults', async () => {
  const frozen = committee('export const settings = Object.freeze({ size: 3 });');
  await expect(run({ program: frozen, settings: { size: 5 } })).rejects.toThrow(
    'cannot take the setting `size`',
  );

  const program = write(`export const settings = { size: 3 };
export default (context) => context.measure('both', 10 * settings.size + context.settings.size);`);
  expect((await run({ program, settings: { size: 5 } })).result.metrics.both).toBe(35);
});

test('the report counts the warnings of agents', async () => {
  const program = write(
    `export default ({ name, log }) => { log(name, 'fine'); log(name, 'Not all bid', true); };`,
  );
  const { file, runs } = await run({ program });

  expect(listCaveats(file, runs).join()).toMatch(/2 warnings in 1 of 1 runs.*Not all bid/);
});

test('a caveat names the index that real nodes would have used', async () => {
  const scenarios = [
    { peers: 63 },
    { peers: 64 },
    { peers: 64, index: 'auto' },
    { peers: 64, index: 'dht' },
    { peers: 63, index: 'dht' },
  ] as const;
  expect(scenarios.map((scenario) => noteIndex(scenario)?.match(/through ([\w ]+)/)?.[1])).toEqual([
    undefined,
    'the DHT',
    undefined,
    undefined,
    'gossip',
  ]);

  const { file, runs } = await run({ program: write('export default () => undefined;'), index: 'dht' });
  expect(listCaveats(file, runs).join()).toContain('index: auto');
});

test('a test mesh of 64 nodes with `index: auto` searches the DHT, and finds a deployed voter by name', () =>
  testMesh({ nodes: 64, index: 'auto' }, async (mesh) => {
    expect((await mesh.user.agent.query('discover', 'anything')).explain).toMatchObject({ via: 'dht' });

    await mesh.deploy(defineAgent({ name: 'judge', onBallot: () => 'yes' }), { replicas: [31, 47, 63] });
    const { ballots } = await mesh.user.decide({
      question: 'Go?',
      options: ['yes', 'no'],
      voters: ['judge'],
    });
    expect(Object.values(ballots)).toEqual([['yes']]);
  }));

const choosers = {
  ts: `import { defineAgent } from 'ampmesh/client';
export const a = defineAgent({ name: 'a', async onStart(self) { self.measure('yes', Number(await self.llm('Go?', { choices: ['yes', 'no'] }) === 'yes')); } });`,
  py: `from ampmesh import Agent, study
a = Agent("a")
@a.on_start
async def go():
    study.measure("yes", await a.llm("Go?", choices=["yes", "no"]) == "yes")`,
};

test.for(['ts', 'py'] as const)(
  '`choices` in %s sends its schema, and an answer without one still replays',
  async (ending) => {
    if (ending === 'py') vi.stubEnv('AMPMESH_PYTHON', (await openSharedVenv()).python);
    const languageModels = { default: { url: 'http://model.invalid/v1', name: 'small' } };
    const scenario = { program: write(choosers[ending], ending), languageModels };
    const callModel = vi.fn<CallModel>(async () => ({ text: '{"answer":"yes"}', tokenCount: 9 }));

    expect((await run({ ...scenario, answers: write('', 'jsonl') }, callModel)).result.metrics.yes).toBe(1);
    const { more, ...earlier } = callModel.mock.calls[0]![1];
    expect(more).toMatchObject({ schema: { properties: { answer: { enum: ['yes', 'no'] } } } });

    const answers = write('', 'jsonl');
    recordAnswer(answers, earlier, { text: 'no', tokenCount: 9 });
    expect((await run({ ...scenario, answers })).result.metrics.yes).toBe(0);
    expect([...readAnswers(answers).keys()]).toEqual([idOf(earlier)]);
  },
);
