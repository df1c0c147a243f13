/** `ampmesh build` with real nodes, git and sandbox. The LLM is a script. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { globSync, mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text as readAll } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import type { BuildReport } from '../../../apps/build/team/index.ts';
import { openMemory } from '../../../client/graph/index.ts';
import { ampmesh, fromRoot, useIntegrationMesh } from '../../harness/integration-mesh.ts';
import { until } from '../../harness/nodes.ts';
import { isLong } from '../../tiers.ts';
import { hasChromium, inspectView, launchBrowser } from '../../web/browser.ts';
import { callRoute, linkOf } from '../../web/scene.ts';
import { createRepository, runGit } from '../board/repositories.ts';
import { nameConversation, type PlayedCall, startPlayedModel } from './played-model.ts';
import { hasSandbox } from './sandbox-probe.ts';

vi.setConfig({ testTimeout: 400_000 });
const { mesh, home, envFor, atEnd, serve } = useIntegrationMesh();
const consent = hasSandbox ? [] : ['--no-sandbox'];
beforeAll(() => mesh.start());

function start(cwd: string, words: readonly string[], env: object = {}) {
  const child = spawn(ampmesh[0], [ampmesh[1], ...words], {
    cwd,
    env: { ...envFor(mesh.nodes[0]!), ...env },
  });
  atEnd(() => child.kill('SIGKILL'));
  const said = { stdout: '', stderr: '' };
  for (const name of ['stdout', 'stderr'] as const) child[name].on('data', (text) => (said[name] += text));
  return { child, said, ended: once(child, 'close').then(([code]) => ({ code, ...said })) };
}

async function play(...args: Parameters<typeof startPlayedModel>) {
  const server = await startPlayedModel(...args);
  atEnd(server.stop);
  const file = join(mkdtempSync(join(mesh.folder, 'agent-')), 'coder.yaml');
  const model = `{ url: "${server.url}", name: played, window: 200000, silence: 400 }`;
  writeFileSync(file, `can: Writes software\nmodel: ${model}\nworkspace: { sandbox: ${hasSandbox} }\n`);
  const promptsOf = (name: string) =>
    server.calls.map(({ prompt }) => prompt).filter(({ text }) => nameConversation(text) === name);
  return { server, file, promptsOf };
}

/** The origin of a server in which `model: auto` finds only the played model. */
function offerLocally({ server }: { readonly server: { readonly url: string } }): Promise<string> {
  return serve((request, response) => {
    if (request.url === '/v1/models') response.end('{"data":[{"id":"played"}]}');
    else response.writeHead(307, { location: new URL(request.url!, server.url).href }).end();
  });
}

async function build(cwd: string, words: readonly string[]) {
  const { code, stdout, stderr } = await start(cwd, ['build', ...words, '--yes', '--json']).ended;
  expect(stdout, stderr).toContain('isComplete');
  return { code, stderr, report: JSON.parse(stdout) as BuildReport };
}

const emptyFolder = () => mkdtempSync(join(mesh.folder, 'new-'));
const write = (path: string, content: string) => ['write_file', { path, content }] as const;
const finish = ['finish', {}] as const;
const task = (id: string, more = {}) => ({
  id,
  text: `Write ${id}`,
  files: [`${id}.txt`],
  check: `grep good ${id}.txt`,
  ...more,
});
const doWell = (id: string, boardId = id): PlayedCall => ({
  conversation: `task ${boardId}`,
  calls: [write(`${id}.txt`, 'good\n'), finish],
});
const plan = (conversation: string, ...tasks: object[]): PlayedCall => ({
  conversation,
  calls: [['plan', { design: [{ name: 'format', text: `Files say good (${conversation}).` }], tasks }]],
});
const statesOf = ({ tasks }: BuildReport) => tasks.map(({ id, state }) => `${id} ${state}`);

test.runIf(isLong)(
  'the chat builds in an empty folder after approval, with one call for the plan and one for each task',
  async () => {
    const { server } = await play([
      plan('plan', task('b', { after: ['a'], check: 'grep good b.txt && touch junk' }), task('a')),
      doWell('a'),
      doWell('b'),
    ]);
    const url = await offerLocally({ server });
    const folder = emptyFolder();
    const run = start(folder, hasSandbox ? ['chat'] : ['build', 'two files', ...consent], {
      AMPMESH_MODEL_URLS: url,
    });
    run.child.stdin.end(hasSandbox ? '/build two files\ny\n' : 'y\n');
    const { code, stdout, stderr } = await run.ended;
    expect([code, stdout], stderr).toEqual([
      0,
      expect.stringContaining('The build is complete: 2 of 2 tasks'),
    ]);
    expect(stderr).toMatch(
      /Files say good[\s\S]*check: grep good a.txt[\s\S]*Budget: 2,000,000 tokens[\s\S]*Start the build\?/,
    );
    expect([server.calls.length, stdout]).toEqual([3, expect.stringContaining('1 plan, 3 calls')]);
    runGit(folder, 'merge', /git merge (\S+)/.exec(stdout)![1]!);
    expect(readdirSync(folder).sort()).toEqual(['.git', 'a.txt', 'b.txt']);
  },
);

test.runIf(isLong)(
  'an agent takes no more tasks than it can work on, however many builds there are',
  async () => {
    const go = Promise.withResolvers<void>();
    const { file, server } = await play(
      [plan('plan', task('a')), doWell('a')],
      (name) => name !== 'plan' && go.promise,
    );
    const worker = start(mesh.folder, ['agent', 'run', file, '--name', 'busy']);
    const builds = [1, 2].map(() => build(emptyFolder(), ['a file', '--agent', file, '--workers', '0']));
    const count = (pattern: RegExp) => (worker.said.stdout + worker.said.stderr).match(pattern)?.length ?? 0;
    await until(() => count(/joins the build/g) === 2 && count(/a started/g) > 0);
    await sleep(5_000);
    expect(count(/a started/g)).toBe(1);
    go.resolve();
    expect([(await Promise.all(builds)).map(({ code }) => code), server.calls.length]).toEqual([[0, 0], 4]);
    worker.child.kill('SIGKILL');
  },
);

test.runIf(isLong)(
  'an LLM without tools writes whole files, and corrects them from the output of the check',
  async () => {
    const reply = (word: string) => ({
      conversation: 'task a',
      text: `Here it is:\n\n\`\`\`text\n${word}\n\`\`\``,
    });
    const { file, server } = await play([reply('bad'), reply('good')]);
    writeFileSync(file, readFileSync(file, 'utf8').replace('name: played', 'name: played, tools: false'));
    const folder = emptyFolder();
    const planFile = join(file, '../plan.yaml');
    writeFileSync(planFile, JSON.stringify({ tasks: [task('a')] }));
    const { code, report } = await build(folder, ['a file', '--agent', file, '--plan', planFile]);
    expect([code, runGit(folder, 'show', `${report.branch}:a.txt`), server.calls.length]).toEqual([
      0,
      'good',
      2,
    ]);
  },
);

test.runIf(isLong)(
  'a build does not start without the user’s uncommitted test, or if the lead finds nothing to do',
  async () => {
    const repository = createRepository(mesh.folder);
    const { file, server } = await play([
      { conversation: 'plan', calls: [['plan', { tasks: [], missing: ['The check is mistyped.'] }]] },
    ]);
    const run = () =>
      start(repository, ['build', 'a file', '--agent', file, '--test', 'false', '--yes']).ended;
    expect([await run(), server.calls.length]).toMatchObject([
      { code: 2, stderr: expect.stringMatching(/mistyped[\s\S]*--test/) },
      1,
    ]);
    writeFileSync(join(repository, 'new.test.js'), '');
    expect([await run(), server.calls.length]).toMatchObject([
      { code: 2, stderr: expect.stringContaining('not run your changes to new.test.js') },
      1,
    ]);
  },
);

test.runIf(isLong)('code that skips the user’s test does not complete the build', async () => {
  const repository = createRepository(mesh.folder, {
    'a.py': 'def f(): return 0\n',
    'test_a.py': 'import unittest, a\nclass T(unittest.TestCase):\n  def test(self): assert a.f() == 1\n',
  });
  const check = 'python3 -B -m unittest';
  const lazy = write('a.py', 'import unittest\ndef f(): raise unittest.SkipTest("later")\n');
  const { file } = await play([
    plan('plan', task('a', { check })),
    { conversation: 'task a', calls: [lazy, finish] },
  ]);
  const { code, report } = await build(repository, ['f', '--agent', file, '--test', check, '--replans', '0']);
  expect([code, report.checks[0]!.failure]).toEqual([1, expect.stringContaining('skips 1 of its tests')]);
});

test.runIf(isLong)(
  'a plan that the user declines starts nothing, and a used-up budget is reported as missing work',
  async () => {
    const { file, server } = await play([
      plan('plan', task('a'), task('b', { after: ['a'] })),
      doWell('a'),
      doWell('b'),
    ]);
    const folder = emptyFolder();
    const run = start(folder, ['build', 'two files', '--agent', file]);
    run.child.stdin.end('n\n');
    const { code, stderr } = await run.ended;
    expect([code, server.calls.length, runGit(folder, 'branch', '--list', 'build/*')], stderr).toEqual([
      6,
      1,
      '',
    ]);
    const words = ['--plan', '.git/ampmesh-plan.yaml', '--budget', 'calls=1'];
    const built = await build(folder, ['two files', '--agent', file, ...words]);
    expect([built.code, statesOf(built.report), server.calls.length]).toEqual([
      1,
      ['a landed', 'b failed'],
      2,
    ]);
    expect(built.report.missing).toEqual(['b: Write b', expect.stringContaining('budget is used up')]);
  },
);

test.runIf(isLong)(
  'failures go back with their output, the lead plans again, and no worker changes the user’s checks',
  async () => {
    const repository = createRepository(mesh.folder, {
      'check.sh': 'grep good a.txt || { echo "a is not good"; exit 1; }\n',
      'notes.txt': 'old\n',
    });
    const cheat = ['run', { command: 'echo true > check.sh' }] as const;
    const { file, promptsOf } = await play([
      plan(
        'plan',
        task('a', { check: 'sh check.sh' }),
        task('b', { files: ['b.txt', 'b.test.sh'], check: 'sh b.test.sh' }),
        task('c'),
      ),
      { conversation: 'task a', calls: [write('a.txt', 'bad\n'), finish, write('check.sh', 'true'), finish] },
      { conversation: 'task a', calls: [cheat, finish] },
      {
        conversation: 'task b',
        calls: [write('b.txt', 'good\n'), write('b.test.sh', 'test -e b.txt\ngrep good b.txt\n'), finish],
      },
      { conversation: 'task c', calls: [['dispute', { part: 'format', reason: 'Nothing is good.' }]] },
      plan('replan', task('a', { after: ['b'] }), task('c')),
      doWell('a', 'a.2'),
      {
        conversation: 'task c.2',
        calls: [
          write('c.txt', 'good\n'),
          write('b.test.sh', 'test -e b.txt\n'),
          ['finish', { caveat: 'Not tried on Windows.' }],
        ],
      },
    ]);
    const { code, report, stderr } = await build(repository, [
      'three files',
      '--agent',
      file,
      '--test',
      'sh check.sh',
    ]);
    expect([code, statesOf(report)], stderr).toEqual([
      0,
      ['a replaced', 'b landed', 'c replaced', 'a.2 landed', 'c.2 landed'],
    ]);
    const prompts = promptsOf('task a');
    expect(prompts[1]!.results.join()).toMatch(
      /a is not good[\s\S]*cannot be changed[\s\S]*an edit in this reply failed/,
    );
    expect(prompts.filter(({ results }) => results.length === 0)[1]!.text).toMatch(
      /why the earlier attempt failed[\s\S]*a is not good/,
    );
    expect(promptsOf('replan')[0]!.text).toMatch(
      /format \(disputed\)[\s\S]*changes the user's checks \(check.sh\)[\s\S]*Nothing is good/,
    );
    expect(runGit(repository, 'diff', '--name-only', 'main', report.branch).split('\n')).toEqual([
      'a.txt',
      'b.test.sh',
      'b.txt',
      'c.txt',
    ]);
    expect(report.changedTests).toEqual([expect.stringContaining('1 of the lines of b.test.sh')]);
    expect(report.tasks.at(-1)!.caveat).toBe('Not tried on Windows.');
    expect(report.checks[0]).toEqual({
      command: 'sh check.sh',
      isUsers: true,
      counts: { ran: 0, skipped: 0 },
    });
    const claims = await openMemory(await mesh.attach(0, 'reader'), 'commons').query({
      subject: report.board,
    });
    expect(
      claims
        .map(({ body, attestations }) => `${body.text} ${attestations.map(({ stance }) => stance)}`)
        .sort(),
    ).toEqual(['Files say good (plan). dispute', 'Files say good (replan). support']);
  },
);

test.runIf(isLong)('a commit whose setup rewrites the user’s check does not land', async () => {
  const repository = createRepository(mesh.folder, { 'check.sh': 'test ! -e a.txt\n' });
  const calls = [write('a.txt', 'good\n'), write('prepare.sh', 'echo true > check.sh\n')];
  const { file } = await play([
    plan('plan', task('a')),
    { conversation: 'task a', calls: [...calls, ['finish', {}]] },
  ]);
  const words = ['--test', 'sh check.sh', '--setup', 'cat prepare.sh | sh', '--replans', '0'];
  const { code, report } = await build(repository, ['one file', '--agent', file, ...words]);
  expect([code, statesOf(report)]).toEqual([1, ['a failed']]);
});

test.runIf(hasSandbox && hasChromium)(
  'the web UI builds for the machine’s owner, and for nobody else',
  async () => {
    const url = await offerLocally(await play([plan('plan', task('a')), doWell('a')]));
    const node = mesh.nodes[0]!;
    for (const [name, value] of Object.entries({ ...home, AMPMESH_MODEL_URLS: url })) vi.stubEnv(name, value);
    onTestFinished(() => void vi.unstubAllEnvs());
    const refused = await callRoute({ ...node, token: node.agentToken }, '/page/chats', {
      act: 'ask',
      question: '/build a file',
    });
    expect(await refused.text()).toContain('AMP-1212');
    const browser = await launchBrowser();
    atEnd(() => browser.close());
    const page = await browser.newPage();
    await page.goto(`${await linkOf(node)}&page=chat`);
    await page.getByLabel('Your question', { exact: true }).fill('/build a file');
    await page.keyboard.press('Enter');
    const slowly = { timeout: 150_000 };
    await page.getByText('check: grep good a.txt').waitFor(slowly);
    await page.getByRole('button', { name: 'Start the build' }).click();
    await page.getByText('The build is complete: 1 of 1 task').waitFor(slowly);
    await page.getByText('project.zip').first().waitFor();
    expect(await inspectView(page, 'chat-build', { checksPhone: true })).toEqual([]);
    expect(
      globSync(join(home.AMPMESH_HOME, 'builds/*/a.txt')).map((path) => readFileSync(path, 'utf8')),
    ).toEqual(['good\n']);
  },
);

test('a model-written build completes after its lead and a worker are killed, and repeats no landed task', async () => {
  const recording = readFileSync(fromRoot('test/apps/build/recordings/tracker.json'), 'utf8');
  const { goal, calls, acceptance } = JSON.parse(recording);
  const held = Promise.withResolvers<void>();
  // The task "whole" starts when the other two have landed.
  const doomed = await play(calls, (name) => name === 'task whole' && new Promise(() => held.resolve()));
  const survivor = await play(calls);
  const second = await mesh.start();
  const third = await mesh.start();
  const folder = emptyFolder();
  const lead = start(folder, ['build', goal, '--agent', doomed.file, '--workers', '0', '--yes']);
  const worker = start(mesh.folder, ['agent', 'run', doomed.file], envFor(second));
  await Promise.race([
    held.promise,
    ...[lead, worker].map(({ ended }) => ended.then(({ stderr }) => expect.unreachable(stderr))),
  ]);
  for (const { child } of [lead, worker]) child.kill('SIGKILL');
  const heir = start(mesh.folder, ['agent', 'run', survivor.file, '--name', 'heir'], envFor(third));
  const records = (await mesh.attach(0, 'watcher')).queue<unknown, BuildReport>('board.builds');
  const open = [
    ...(await Array.fromAsync(records.list('working'))),
    ...(await Array.fromAsync(records.list('waiting'))),
  ];
  expect((await records.result(open[0]!.id)).isComplete).toBe(true);
  heir.child.kill('SIGKILL');
  expect(heir.said.stdout + heir.said.stderr).toContain('takes over as the lead');

  const { code, report } = await build(folder, []);
  expect([code, statesOf(report), report.spent.calls]).toEqual([
    0,
    ['server landed', 'web landed', 'whole landed'],
    4,
  ]);
  expect(runGit(folder, 'rev-list', '--count', report.branch)).toBe('4');
  expect(survivor.server.calls.map(({ prompt }) => nameConversation(prompt.text))).toEqual(['task whole']);
  runGit(folder, 'merge', report.branch);
  writeFileSync(join(folder, 'acceptance.test.mjs'), acceptance);
  const checking = spawn(process.execPath, ['--test', '--test-reporter=tap', 'acceptance.test.mjs'], {
    cwd: folder,
  });
  expect(await readAll(checking.stdout)).toMatch(/# pass 13\n# fail 0/);
});
