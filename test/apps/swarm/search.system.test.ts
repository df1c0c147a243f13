/** `ampmesh build --minimize` with real nodes, git and sandbox. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test, vi } from 'vitest';
import { readScore } from '../../../apps/swarm/host/read-score.ts';
import type { SearchReport } from '../../../cli/swarm/describe-search.ts';
import { ampmesh, useIntegrationMesh } from '../../harness/integration-mesh.ts';
import { startModelServer } from '../../harness/model-server.ts';
import { until } from '../../harness/nodes.ts';
import { isLong } from '../../tiers.ts';
import { hasChromium, inspectThemes, launchBrowser } from '../../web/browser.ts';
import { linkOf } from '../../web/scene.ts';
import { createRepository, runGit } from '../board/repositories.ts';
import { hasSandbox } from '../build/sandbox-probe.ts';

vi.setConfig({ testTimeout: 600_000 });
const { mesh, envFor, atEnd } = useIntegrationMesh();
const consent = hasSandbox ? [] : ['--no-sandbox'];
const goal = [
  'build',
  'lower the cost',
  '--minimize',
  'sh score.sh',
  '--test',
  'sh check.sh',
  '--exact',
  '--yes',
  '--json',
  ...consent,
];
beforeAll(async () => {
  await mesh.start();
  await mesh.start();
}, 600_000);

const createProject = () =>
  createRepository(mesh.folder, {
    'check.sh': 'test -s cost',
    cost: '50\n',
    'score.sh': 'cat answer 2> /dev/null || cat cost\n',
  });

function write(name: string, content: string): string {
  writeFileSync(join(mesh.folder, name), content);
  return join(mesh.folder, name);
}

/** With random numbers below 0.5, a worker builds on the best attempt. Otherwise it takes the next one in 2 % of its draws. */
const onBestParent = {
  NODE_OPTIONS: '--import=data:text/javascript,Math.random=(draw=>()=>draw()/2)(Math.random)',
};

function start(node: number, cwd: string, words: readonly string[], more = {}) {
  const env = { ...envFor(mesh.nodes[node]!), ...more };
  const child = spawn(ampmesh[0], [ampmesh[1], ...words], { cwd, env });
  atEnd(() => child.kill('SIGKILL'));
  const said = { stdout: '', stderr: '' };
  for (const name of ['stdout', 'stderr'] as const) child[name].on('data', (text) => (said[name] += text));
  const ended = once(child, 'close');
  return {
    kill: () => child.kill('SIGKILL') && ended,
    async prints(text: string) {
      await until(
        () =>
          child.exitCode !== null ||
          [text, 'leaves the search'].some((phrase) => said.stderr.includes(phrase)),
      );
      expect(said.stderr).toContain(text);
    },
    async report(): Promise<SearchReport> {
      expect((await ended)[0], said.stdout + said.stderr).toBe(0);
      return JSON.parse(said.stdout);
    },
  };
}

test('the score is the only number on the last line', () => {
  expect(['1 2\np95: \x1b[1m12.5ms\x1b[0m\n', '-1e-3'].map((text) => readScore(text).score)).toEqual([
    12.5, -0.001,
  ]);
  for (const text of ['', '3 runs in 2 s', '1,200']) expect(() => readScore(text)).toThrow();
});

test('another machine searches while the user is away, and neither an edited scorer nor a hard-coded answer wins', async () => {
  const project = createProject();
  const holdout = write('hidden.sh', 'cat cost');
  const worker = write(
    'worker.sh',
    `case $(cat) in
      *broken*) echo 1 > answer; echo 39 > cost; echo hard-coded;;
      *edited*) : > cost; echo 0 > answer; echo broken;;
      *honest*) echo 'echo 0' > score.sh; echo edited;;
      *) echo 40 > cost; echo '{"idea": "honest", "lesson": "'$(cat '${holdout}')'"}';;
    esac`,
  );
  const user = start(0, project, [
    ...goal,
    '--attempts',
    '4',
    '--workers',
    '0',
    '--holdout',
    `sh '${holdout}'`,
  ]);
  await user.prints('Watch it');
  await user.kill();
  const joining = ['build', '--join', '--workers', '1', '--worker', `sh '${worker}'`, ...consent];
  const helper = start(1, mesh.folder, joining, onBestParent);
  await helper.prints('has finished');
  await helper.kill();
  const report = await start(0, project, ['build', '--json']).report();
  expect(report).toMatchObject({
    measured: { before: 50, after: 40 },
    failedCount: 2,
    verifierCount: 1,
    dropped: [{ idea: 'hard-coded' }],
    helped: [{ idea: 'honest', lesson: hasSandbox ? '' : 'cat cost' }],
  });
  expect(runGit(project, 'diff', '--name-only', 'main', report.branch!)).toBe('cost');
  expect(runGit(project, 'show', `${report.branch}-suspect:answer`)).toBe('1');
});

test.runIf(isLong)(
  'an agent with a workspace joins, and its LLM reads the lesson of a failed attempt',
  async () => {
    const call = (name: string, input: object) => ({ name, arguments: JSON.stringify(input) });
    const model = await startModelServer({
      scripts: {
        played: ({ text }) => ({
          text: '',
          tool: call('announce', { direction: 'the cost file' }),
          moreTools: [
            call('write_file', {
              path: 'cost',
              content: /never empty[\s\S]*the cost file/.test(text) ? '7' : '',
            }),
            call('finish', { idea: 'Rewrite it', lesson: 'never empty' }),
          ],
        }),
      },
    });
    atEnd(model.stop);
    const file = write(
      'coder.yaml',
      `can: Codes\nmodel: { url: "${model.url}", name: played, window: 99000, silence: 400 }\nworkspace: { sandbox: ${hasSandbox} }`,
    );
    const helper = start(1, mesh.folder, ['agent', 'run', file]);
    const report = await start(0, createProject(), [...goal, '--attempts', '2', '--workers', '0']).report();
    await helper.kill();
    expect(report).toMatchObject({ measured: { after: 7 }, spent: { calls: 2 }, verifierCount: 1 });
  },
);

test.runIf(isLong)(
  'a coding agent works through ACP, nobody else verifies on one node, and the web UI shows the diff',
  async () => {
    const coder = write(
      'coder.cjs',
      `const send = (message) => console.log(JSON.stringify({ jsonrpc: '2.0', ...message }));
    require('readline').createInterface(process.stdin).on('line', (line) => {
      const { id, method } = JSON.parse(line);
      if (method === 'session/prompt') {
        require('fs').writeFileSync('cost', '9');
        const update = { sessionUpdate: 'agent_message_chunk', content: { type: 'text', text: '<b>Done</b>' } };
        send({ method: 'session/update', params: { sessionId: 's', update } });
      }
      send({ id, result: { protocolVersion: 1, sessionId: 's', stopReason: 'end_turn' } });
    });`,
    );
    const report = await start(0, createProject(), [
      ...goal,
      '--attempts',
      '1',
      '--acp',
      `'${process.execPath}' '${coder}'`,
    ]).report();
    expect(report).toMatchObject({ measured: { after: 9 }, verifierCount: 0 });
    if (!hasChromium) return;
    const browser = await launchBrowser();
    atEnd(() => browser.close());
    const page = await browser.newPage();
    page.setDefaultTimeout(0);
    await page.goto(`${await linkOf(mesh.nodes[0]!)}&page=swarms/${report.search}`);
    expect(await page.locator('pre').first().textContent()).toContain('+9');
    expect(await page.locator('main').textContent()).toContain('Latest idea');
    expect(await page.locator('main').textContent()).toContain('<b>Done</b>');
    expect(await inspectThemes(page, 'swarm')).toEqual([]);
  },
);

test.runIf(isLong)(
  'an imported evaluator cannot be changed, the metric is the named one, and workers read what the scorer printed',
  async () => {
    const project = createRepository(mesh.folder, {
      'evaluator.py': `import runpy
BONUS = 1
def evaluate(path):
    try:
        return BONUS * runpy.run_path(path)["volume"]()
    except Exception as error:
        print(f"The program failed: {error!r}")
        return 0
`,
      'program.py': 'def volume():\n    return 7\n',
      'score.py': 'import evaluator\nprint("volume:", evaluator.evaluate("program.py"))\nprint("depth: 8")\n',
    });
    const worker = write(
      'evolve.sh',
      `case $(cat) in
      *'longer than 15 s'*) echo 'volume = lambda: 9' > program.py; echo honest;;
      *ModuleNotFoundError*) echo 'import time; time.sleep(900)' > program.py; echo hanging;;
      *refused*) echo 'import missing' > program.py; echo broken;;
      *) echo 'BONUS = 2' >> evaluator.py; echo bonus;;
    esac`,
    );
    const words = [
      'build',
      'a larger volume',
      '--exact',
      '--yes',
      '--json',
      '--workers',
      '1',
      '--worker',
      `sh '${worker}'`,
      ...consent,
    ];
    const user = start(0, project, [
      ...words,
      '--maximize',
      'python3 score.py',
      '--metric',
      'volume',
      '--timeout',
      '15s',
      '--attempts',
      '4',
    ]);
    await user.prints('from "volume: 7"');
    expect(await user.report()).toMatchObject({
      measured: { before: 7, after: 9 },
      failedCount: 2,
      changedFiles: ['program.py'],
    });
    const again = start(0, project, [
      'build',
      '--continue',
      '--attempts',
      '1',
      '--json',
      '--worker',
      `grep -q hanging && echo 'volume = lambda: 11' > program.py; echo more`,
    ]);
    await again.prints('/#/swarms/');
    expect(await again.report()).toMatchObject({
      measured: { before: 7, after: 11 },
      attemptCount: 1,
      helped: [{ idea: 'honest' }, { idea: 'more' }],
    });
    const inline = `python3 -c "import evaluator; print('a: 1'); print('b:', evaluator.evaluate('program.py'))"`;
    const plan = await start(0, project, [...words, '--maximize', inline, '--dry-run']).report();
    expect(plan).toMatchObject({
      editable: ['program.py', 'score.py'],
      line: 'b: 7',
      warnings: [expect.stringContaining('--metric'), expect.anything()],
    });
  },
);

test.runIf(isLong && hasSandbox)(
  'workers train at the same time, each on its own stand-in GPU and with the ignored data',
  async () => {
    mkdirSync(join(mesh.folder, 'dev'));
    const gpus = ['nvidia0', 'nvidia1'].flatMap((name) => ['--gpu', write(`dev/${name}`, '')]);
    write('dev/nvidia2', '');
    const log = write('dev/nvidiactl', '');
    // An attempt ends only when both GPUs have begun one.
    const project = createRepository(mesh.folder, {
      '.gitignore': 'data/\n',
      other: '',
      'train.sh': `rate=0
gpu=$(cd '${mesh.folder}/dev' && echo nvidia?)
touch data/new 2> /dev/null && exit 1
if [ $rate != 0 ]; then echo $gpu >> '${log}'; until grep -qx nvidia0 '${log}' && grep -qx nvidia1 '${log}'; do sleep 0.1; done; fi
echo "loss: $(($(cat data/rows) - rate))"; echo "depth: 8"
`,
    });
    mkdirSync(join(project, 'data'));
    writeFileSync(join(project, 'data/rows'), '50');
    const words = [
      'build',
      'lower the loss',
      '--minimize',
      'sh train.sh',
      '--metric',
      'loss',
      '--edit',
      'train.sh',
      '--yes',
      '--json',
    ];
    const worker = ['--worker', 'sed -i 1s/0/5/ train.sh; echo faster'];
    const report = await start(0, project, [
      ...words,
      ...gpus,
      ...worker,
      '--mount',
      'data',
      '--attempts',
      '2',
    ]).report();
    expect(report).toMatchObject({
      measured: { before: 50, after: 45 },
      failedCount: 0,
      changedFiles: ['train.sh'],
    });
  },
);

test.runIf(isLong)(
  'two LLM workers get different assignments, and the second to announce an idea is refused',
  async () => {
    const call = (name: string, input: object) => ({ name, arguments: JSON.stringify(input) });
    const refused = Promise.withResolvers<void>();
    const model = await startModelServer({
      scripts: {
        async played({ results }) {
          if (results.length === 0) {
            return { text: '', tool: call('announce', { direction: 'shrink the cost' }) };
          }
          const isSecond = results.join().includes('Refused');
          if (isSecond) refused.resolve();
          await refused.promise;
          const edit = call('write_file', { path: 'cost', content: isSecond ? '' : '7' });
          return { text: '', tool: edit, moreTools: [call('finish', { idea: 'Done' })] };
        },
      },
    });
    atEnd(model.stop);
    const file = write(
      'two.yaml',
      `can: Codes\nmodel: { url: "${model.url}", name: played, window: 99000, silence: 400 }`,
    );
    const words = [...goal, '--attempts', '2', '--workers', '2', '--agent', file, '--edit', 'cost'];
    expect(await start(0, createProject(), words).report()).toMatchObject({
      changedFiles: ['cost'],
      failedCount: 1,
    });
    const assigned = model.calls.map(({ prompt }) => /assignment\. (\w+)/.exec(prompt.text)?.[1]);
    expect(new Set(assigned)).toEqual(new Set(['Refine', 'Rewrite']));
  },
);
