/** Python agents as the program of a scenario, and in pytest with a seed. */
import { execFile, execFileSync } from 'node:child_process';
import { globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, beforeEach, expect, test, vi } from 'vitest';
import { findChanged } from '../../sim/behaviour/index.ts';
import { type PeersScenario, runPeers } from '../../sim/peers/index.ts';
import { openScenario } from '../../sim/scenario/built-in.ts';
import { planRuns } from '../../sim/scenario/run-task.ts';
import { runTasks } from '../../sim/scenario/runner.ts';
import { ampmesh, fromRoot } from '../harness/integration-mesh.ts';
import { openSharedVenv } from './venv.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-python-studies-'));
let venv: Awaited<ReturnType<typeof openSharedVenv>>;
let fileCount = 0;

beforeAll(async () => {
  venv = await openSharedVenv();
}, 300_000);
beforeEach(() => void vi.stubEnv('VIRTUAL_ENV', venv.folder));
afterAll(() => rmSync(folder, { recursive: true }));

function write(name: string, text: string): string {
  writeFileSync(join(folder, name), text);
  return join(folder, name);
}

/** `top` is line 3, and the lines of `on_start` begin in line 6. */
const writeAgent = (lines: readonly string[], top = '') =>
  write(
    `agent${fileCount++}.py`,
    `import asyncio, logging, multiprocessing, os, socket, time
from ampmesh import Agent, study; agent = Agent("ada")
${top}
@agent.on_start
async def start():
${lines.map((line) => `    ${line}\n`).join('')}`,
  );

const base = {
  peers: 2,
  network: { latency: { kind: 'uniform', minMs: 10, maxMs: 150 } },
  phases: { bootMs: 500, runMs: 40_000, settleMs: 0 },
} as const;
const run = (own: Partial<PeersScenario>) => runPeers({ ...base, ...own }, 1).result;

function plan(own: object, seeds = [1]) {
  const scenario = { name: 'study', question: '?', model: 'peers', ...base, ...own };
  return planRuns(openScenario(write('study.yaml', JSON.stringify(scenario))), {}, seeds);
}

test('settings, metrics, logs and a scripted LLM reach the run, and its inputs are recorded', () => {
  write('prices.py', 'UNIT = 7');
  const data = write('data.txt', 'hello');
  const program = writeAgent(
    [
      'began = time.time()',
      `print("says", await agent.llm(open("${data}").read()))`,
      'study.measure("seconds", time.time() - began)',
      'for _ in range(own["rounds"]): study.count("spent", prices.UNIT)',
      'logging.warning(os.getenv("STUDY_MOOD", "tired"))',
    ],
    'import prices; own = study.settings(rounds=1); study.script_llm(str.upper, seconds=4)',
  );

  const result = run({ program, settings: { rounds: 3 } });
  expect(result.metrics).toMatchObject({ seconds: 4, spent: 21 });
  expect(JSON.stringify(result)).toMatch(/"ada","text":"logs: says HELLO".*"ada","text":"warns: tired"/);
  expect(() => plan({ program, settings: { round: 3 } })).toThrow(/no setting `round`, only rounds/);

  expect(Object.keys(result.outside!)).toHaveLength(4);
  expect(findChanged(result.outside)).toBeUndefined();
  write('prices.py', 'UNIT = 8');
  expect(findChanged(result.outside)).toMatch(/prices.py$/);
  write('data.txt', 'bye');
  expect(findChanged(result.outside)).toMatch(/data.txt$/);
  vi.stubEnv('STUDY_MOOD', 'fine');
  expect(findChanged(result.outside)).toBe('env STUDY_MOOD');
});

test('the answers of an LLM are recorded, and the run repeats without it', async () => {
  const tasks = plan({
    program: writeAgent(['study.measure("length", len(await agent.llm("abc", system="de")))']),
    languageModels: { small: { url: 'http://model.invalid/v1', name: 'small' } },
  });
  const [asked] = await runTasks(tasks, {
    callModel: async (_, { system, prompt }) => ({ text: `${system}${prompt}`, tokenCount: 10 }),
  });

  expect(asked!.result.metrics.length).toBe(5);
  expect((await runTasks(tasks))[0]!.result).toEqual(asked!.result);
});

test.each([
  { kind: 'crash', starts: 2, ticks: 19 },
  { kind: 'freeze', starts: 1, ticks: 25 },
] as const)('a $kind stops the agents until it ends', ({ kind, starts, ticks }) => {
  const program = writeAgent(['study.count("starts")', 'while True: time.sleep(1); study.count("ticks")']);
  const { metrics } = run({ program, faults: [{ kind, peerShare: 1, fromMs: 10_000, untilMs: 20_000 }] });

  expect(metrics.starts).toBe(starts);
  expect(metrics.ticks).toBe(ticks);
});

const impatient = 'from ampmesh.virtual import watchdog; watchdog.CHECKS_MAX = 3';

test.each([
  ['1 / 0', /AMP-1907.*ada raised ZeroDivisionError/, ''],
  ['await asyncio.to_thread(lambda: {}["key"])', /AMP-1907.*KeyError/, ''],
  ['raise SystemExit(3)', /AMP-1907.*SystemExit/, ''],
  ['def (', /AMP-1907.*SyntaxError/, ''],
  ['study.measure("ratio", float("nan"))', /finite number/, ''],
  ['while True: time.time()', /AMP-1907.*has not returned/, impatient],
  ['while True: await asyncio.sleep(0)', /AMP-1907.*has not returned/, impatient],
  ['await asyncio.start_server(print, "127.0.0.1", 0)', /AMP-1905.*real socket/, ''],
  ['multiprocessing.Process(target=print).start()', /AMP-1905.*multiprocessing/, ''],
])('`%s` ends the run with its file and line, and leaves no process', (line, reason, top) => {
  const program = writeAgent([line], top);

  expect(() => run({ program })).toThrow(new RegExp(`${reason.source}.*agent\\d+\\.py, line 6`));
  expect(execFileSync('ps', ['-ewwo', 'args'], { encoding: 'utf8' })).not.toContain(program);
});

test('what needs real nodes is refused by name', () => {
  const program = writeAgent(['await asyncio.gather(agent.search("rain"), return_exceptions=True)']);
  expect(() => run({ program })).toThrow(/AMP-1905.*search.* cannot be simulated/);
});

test('a sweep warns if its first seed does not repeat', async () => {
  async function listNotes(value: string) {
    const runs = await runTasks(plan({ program: writeAgent([`study.measure("value", ${value})`]) }, [4, 5]));
    return runs.flatMap(({ result }) => result.notes ?? []);
  }

  expect(await listNotes('hash("text") % 1000 + os.urandom(1)[0]')).toEqual([]);
  expect(await listNotes('os.getpid()')).toEqual([expect.stringContaining('seed 4 differed')]);
});

/** Further interpreters, separated by commas. */
const interpreters = ['python3', ...(process.env.AMPMESH_TEST_PYTHONS?.split(',') ?? [])];

test.each(interpreters)('a seed repeats the event log of a new study byte for byte on %s', async (python) => {
  const cwd = mkdtempSync(join(folder, 'new-'));
  if (python !== 'python3') {
    // The shared pip may be too old for this interpreter.
    await promisify(execFile)(python, ['-m', 'venv', 'venv'], { cwd });
    await promisify(execFile)(join(cwd, 'venv/bin/pip'), ['install', 'websockets', 'time-machine']);
    vi.stubEnv('VIRTUAL_ENV', join(cwd, 'venv'));
  }
  const sim = (...args: string[]) =>
    promisify(execFile)(ampmesh[0]!, [...ampmesh.slice(1), 'sim', ...args], { cwd });

  async function readLog(seed: string, out: string): Promise<string> {
    await sim('run', 'vote.yaml', '--set', 'loss=0.2', '--set', 'reviewers=7', '--seed', seed, '--out', out);
    return readFileSync(globSync(join(cwd, out, 'runs/**/*events*'))[0]!, 'utf8');
  }

  await sim('new', 'vote', '--python');
  const first = await readLog('11', 'first');
  expect(first).toContain('The outcome is');
  expect(await readLog('11', 'again')).toBe(first);
  expect(await readLog('12', 'other')).not.toBe(first);
});

test.each(['test_virtual.py', 'test_scripts.py'])('pytest passes %s', async (file) => {
  const command = `--ampmesh-command=${ampmesh.map((word) => JSON.stringify(word)).join(' ')}`;
  const words = [
    '-B',
    '-m',
    'pytest',
    '-q',
    '-p',
    'no:cacheprovider',
    command,
    fromRoot(`python/tests/${file}`),
  ];
  const ended = await promisify(execFile)(venv.python, words, { cwd: folder }).catch((error) => error);

  expect(ended.code, ended.stdout).toBeUndefined();
});
