/** A researcher's own behaviour: equal runs are equal, whatever its modules do, and what cannot be equal is named. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { runPeers } from '../peers/peers-model.ts';
import { openScenario } from '../scenario/built-in.ts';
import { fingerprintCode } from '../scenario/code-version.ts';
import { runExperiment } from '../scenario/experiment.ts';
import { RunThread } from '../scenario/run-thread.ts';
import { findFault, readProgram } from './index.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-behaviour-'));
afterAll(() => rmSync(folder, { recursive: true }));

function write(name: string, text: string): string {
  const path = join(folder, name);
  writeFileSync(path, text);
  return path;
}

/** Two agents for one virtual second. Each receives one timer event. */
const scenario = (behaviour: string) => ({
  peers: 2,
  network: { latency: { kind: 'constant', ms: 10 } } as const,
  phases: { bootMs: 100, runMs: 500, settleMs: 400 },
  behaviour,
});

/** An agent that does this at its alarm. */
const atAlarm = (action: string, before = '') => `${before}
export default (index: number) => ({
  start(context) { context.after(100, 'now'); },
  on(message, context) {
    if (message.type === 'alarm') { ${action} }
  },
});
`;

const run = (path: string, seed = 1) => runPeers(scenario(path), seed).result;

describe('a run of a user’s behaviour', () => {
  test('has the same metrics on one thread and on two, even if the module keeps state', async () => {
    write('part.ts', 'let total = 0;\nexport const next = () => ++total;\n');
    write('state.ts', atAlarm("context.count('score', next());", "import { next } from './part.ts';"));
    const yaml = `name: state
question: Is it equal?
model: peers
peers: 2
network: { latency: { kind: constant, ms: 10 } }
phases: { bootMs: 100, runMs: 500, settleMs: 400 }
behaviour: ${join(folder, 'state.ts')}
metrics: [score]
seeds: 1..4
`;
    const file = openScenario(write('state.yaml', yaml));
    const found = [];
    for (const workerCount of [0, 2]) {
      const out = join(folder, `out-${workerCount}`);
      const { summary } = await runExperiment(file, { folder: out, workerCount });
      found.push(summary);
    }
    expect(found[0]!.points[0]!.metrics.score).toMatchObject({ min: 3, max: 3 });
    expect(found[1]).toEqual(found[0]);
  });

  test.each([
    ['new Date()', 'new Date();', ''],
    ['process.hrtime', 'process.hrtime.bigint();', ''],
    ['Math.random', 'borrowed();', 'const borrowed = Math.random;'],
    ['performance.now', 'performance.now();', "import { performance } from 'node:perf_hooks';"],
    ['crypto.randomInt', 'randomInt(5);', "import { randomInt } from 'node:crypto';"],
    ['setTimeout', 'try { setTimeout(() => {}, 1); } catch {}', ''],
  ])('that asks the machine by %s is ended, and the line is named', (call, action, before) => {
    const path = write('asks.ts', atAlarm(action, before));
    expect(() => run(path)).toThrow(
      new RegExp(`AMP-1905 ${call.replace(/[.()]/g, '\\$&')} was called .*asks\\.ts:5:\\d+`),
    );
  });

  test('may hash, read dates that it is given, and find files beside itself', () => {
    write('answers.txt', 'seven');
    const before = `import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
const answers = readFileSync(new URL('./answers.txt', import.meta.url), 'utf8');`;
    const action = `const day = new Date(context.nowMs());
      context.count('score', answers.length + day.getUTCFullYear() + createHash('sha256').update('a').digest()[0]);`;
    const { metrics, outside } = run(write('reads.ts', atAlarm(action, before)));
    expect(metrics.score).toBe(2 * (5 + 2026 + 0xca));
    expect(Object.keys(outside!)).toEqual([`file ${relative('', join(folder, 'answers.txt'))}`]);
  });

  test.each([
    ['throws', 'null.speak();', /The behaviour of a0 threw: Cannot read .*bad\.ts:5:\d+/],
    ['sets an alarm for no time', "context.after('soon', 'x');", /needs a delay .* not soon.*bad\.ts:5:\d+/],
    [
      'counts what is no number',
      "context.count('score', 0 / 0);",
      /"score" needs a finite number, not NaN.*bad\.ts:5:\d+/,
    ],
  ])('that %s names agent, file and line', (_what, action, words) => {
    expect(() => run(write('bad.ts', atAlarm(action)))).toThrow(words);
  });

  test('that returns a promise gets an error', () => {
    const path = write(
      'waits.ts',
      'export default () => ({ async on() {}, start(c) { c.after(1, "x"); } });\n',
    );
    expect(() => run(path)).toThrow(/AMP-1907 `on` of a0 in .*waits\.ts is async/);
  });

  test('may send until the end and with packet loss, without violating an invariant', () => {
    const chat = `export default () => ({
  capability: 'chats',
  start(context) { context.after(50, 'again'); },
  on(message, context) {
    if (message.type === 'question')
      context.send({ type: 'answer', to: message.from, parent: message.id, content: 'ho' });
    if (message.type !== 'alarm') return;
    context.send({ type: 'question', to: { capability: 'chats', count: 1 }, content: 'hi' });
    context.after(50, 'again');
  },
});
`;
    const { network, ...rest } = scenario(write('chat.ts', chat));
    const { metrics } = runPeers({ ...rest, peers: 4, network: { ...network, lossShare: 0.3 } }, 1).result;
    expect(metrics.handedShare).toBeGreaterThan(0);
    expect(metrics.handedShare).toBeLessThan(1);
  });
});

test('changing a file that a behaviour imports or reads invalidates its runs', async () => {
  const part = write('size.ts', 'export const size = 1;\n');
  write('answer.txt', '1');
  const before = `import { readFileSync } from 'node:fs';\nimport { size } from './size.ts';`;
  const action = `context.count('score', size * Number(readFileSync('${join(folder, 'answer.txt')}', 'utf8')));`;
  const own = write('sized.ts', atAlarm(action, before));
  const yaml = `name: sized
question: Is it new?
model: peers
peers: 2
network: { latency: { kind: constant, ms: 10 } }
phases: { bootMs: 100, runMs: 500, settleMs: 400 }
behaviour: ${own}
metrics: [score]
seeds: 1
`;
  const file = openScenario(write('sized.yaml', yaml));
  const code = fingerprintCode(file, {});
  const score = async () => {
    const { summary } = await runExperiment(file, { folder: join(folder, 'sized') });
    return summary!.points[0]!.metrics.score!.mean;
  };
  expect(await score()).toBe(2);
  writeFileSync(join(folder, 'answer.txt'), '5');
  expect(fingerprintCode(file, {})).toBe(code);
  expect(await score()).toBe(10);
  writeFileSync(part, 'export const size = 3;\n');
  expect(fingerprintCode(file, {})).not.toBe(code);
  expect(await score()).toBe(30);
});

test('an infinite loop ends its run with the line number, and the next run gets a new thread', async () => {
  const action = `if (end === 'never') for (;;) [3, 1, 2].sort((a, b) => a - b);
      if (end === 'throw') throw new Error('no luck');`;
  const text = atAlarm(action, "export const settings = { end: 'well' };").replace(
    '(index: number)',
    '(index, count, { end })',
  );
  const program = readProgram(write('ends.ts', text));
  const thread = new RunThread(undefined, 50);
  const endOf = async (end: string) => {
    const settings = { ...scenario('ends.ts'), settings: { end } };
    const task = { index: 0, model: 'peers', point: {}, seed: 1, settings, key: '' };
    const answer = await thread.run(program.ok ? { ...task, program: program.value } : task);
    return 'result' in answer ? 'a result' : answer.failure;
  };
  expect(await endOf('never')).toMatch(
    /^The behaviour of a\d has not returned for 1 s \(.*ends\.ts:5:\d+\)\. Check for an endless loop/,
  );
  expect(await endOf('throw')).toMatch(/The behaviour of a\d threw: no luck/);
  expect(await endOf('well')).toBe('a result');
  await thread.stop();
});

test('a behaviour that makes no agent, or never ends making them, is refused before anything runs', () => {
  const faultOf = (text: string) => {
    const read = readProgram(write('faulty.ts', text));
    return read.ok ? findFault(read.value, [{}, {}, {}])?.problem : read.problem;
  };
  expect(faultOf('export default (index) => (index < 2 ? { on() {} } : {});\n')).toMatch(
    /`on` is missing.*a2/,
  );
  expect(faultOf('export default (\n')).toMatch(/faulty\.ts cannot be loaded: .*line \d/);
  expect(faultOf('export default () => ({ on() {} });\n')).toBeUndefined();
});
