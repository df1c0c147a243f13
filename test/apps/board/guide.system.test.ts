/** Runs the task board's commands in docs/build.md. Fakes stand in for the assistants; `real-agents.long.test.ts` has the real ones. */
import { execFile, spawn } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { beforeAll, expect, test } from 'vitest';
import { readGuide } from '../../cli/guides.ts';
import { ampmesh, fromRoot, useIntegrationMesh } from '../../harness/integration-mesh.ts';
import { until } from '../../harness/nodes.ts';
import { openSharedVenv } from '../../python/venv.ts';
import { hasChromium, inspectThemes, launchBrowser, watchFaults } from '../../web/browser.ts';
import { startMcpClient } from './mcp-client.ts';
import { createRepository, runGit } from './repositories.ts';

const { mesh, envFor, atEnd } = useIntegrationMesh();
const guide = readGuide('build#the-task-board');
const listBlocks = (language: string) =>
  [...guide.matchAll(new RegExp(`^\`\`\`${language}\\n([\\s\\S]*?)^\`\`\`$`, 'gm'))].map(
    (match) => match[1]!,
  );
const [first, adding, serving, byHand, ...untested] = listBlocks('sh').map((block) =>
  block.trim().split('\n'),
);
const repository = createRepository(mesh.folder, { 'README.md': '# Shop\n' });
let env: Record<string, string>;

const run = async (line: string) =>
  (await promisify(execFile)('sh', ['-c', line], { cwd: repository, env })).stdout;

beforeAll(async () => {
  const bin = join(mesh.folder, 'bin');
  const standIn = `exec "${process.execPath}" "${fromRoot('test/server/integrations/stand-in-coder.ts')}"`;
  const programs = {
    ampmesh: `exec "${ampmesh.join('" "')}" "$@"`,
    npm: 'test -e README.md',
    qwen: standIn,
    opencode: standIn,
  };
  for (const folder of [bin, join(mesh.folder, '.qwen')]) mkdirSync(folder);
  for (const [name, script] of Object.entries(programs)) {
    writeFileSync(join(bin, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  }
  writeFileSync(join(mesh.folder, '.gitconfig'), '[user]\nname = Ada\nemail = ada@example.org\n');
  env = { ...envFor(await mesh.start()), PATH: `${bin}:${process.env.PATH}`, PYTHONPATH: fromRoot('python') };
});

test('five commands land a commit, and the installed hook mentions the waiting work once', async () => {
  expect([first!.length, untested]).toEqual([5, []]);
  for (const line of first!.slice(0, 2)) await run(line);
  const { hooks, mcpServers } = JSON.parse(readFileSync(join(mesh.folder, '.qwen/settings.json'), 'utf8'));
  const { args } = mcpServers.ampmesh;
  // The installed server answers the hooks.
  const assistant = await startMcpClient(repository, env, undefined, args.slice(args.indexOf('mcp') + 1));
  atEnd(() => assistant.client.close());
  await assistant.call('tasks');

  let session = 0;
  const runHook = (event: string) =>
    run(`echo '{"session_id":"s${session}"}' | ${hooks[event][0].hooks[0].command}`);
  function startSession(): Promise<string> {
    session += 1;
    return runHook('SessionStart');
  }
  // A hook stays silent while the node is slow.
  await expect.poll(startSession).toMatch(/additionalContext.*take_task/);
  const taken = await assistant.call('take_task');
  expect(await assistant.call('take_task')).toContain('Finish with update_task first');
  await expect
    .poll(async () => JSON.parse((await runHook('Stop')) || '{}'))
    .toMatchObject({
      decision: 'block',
      reason: expect.stringContaining('You hold'),
    });
  expect(await runHook('Stop')).toBe('');
  await run(`${/git switch .*/.exec(taken)![0]} && echo Hello >> README.md && git commit -am Greet`);
  expect(
    await assistant.call('update_task', { id: /task (\w+)/.exec(taken)![1], action: 'hand_in' }),
  ).toContain('with 1 commit.');
  expect(await run(first![3]!)).toContain('landed as');
  expect(await run(first![4]!)).toContain('Greet');
  expect(await runHook('Stop')).toBe('');
});

test('a person and a Python agent hand in tasks, and the web UI shows the board', async () => {
  for (const line of adding!.slice(0, 2)) await run(line);
  expect(await run(adding![2]!)).toMatch(/1 ready, 0 held, 1 blocked, 1 landed[\s\S]*after verbose/);
  const printed = [];
  for (const line of byHand!) printed.push(await run(line));
  expect(printed[3]).toMatch(/fencing number 2[\s\S]*Should -v work too\?[\s\S]*Yes/);
  writeFileSync(join(mesh.folder, 'example.py'), listBlocks('python')[0]!);
  expect(await run(`${(await openSharedVenv()).python} -B ../example.py`)).toContain(
    "'verbose': 'held', 'verbose-docs': 'blocked', 'changelog': 'held'",
  );
  if (!hasChromium) return;
  const browser = await launchBrowser();
  atEnd(() => browser.close());
  const page = await browser.newPage();
  const faults = watchFaults(page, mesh.nodes[0]!.httpUrl);
  await page.goto(/http\S+/.exec(await run('ampmesh open'))![0]);
  await page.getByRole('link', { name: 'Runs', exact: true }).click();
  for (const name of ['Jobs at this node', /^board-/, 'verbose']) {
    await page.getByRole('link', { name, exact: true }).first().click();
  }
  await page.getByText('Should -v work too?').waitFor();
  expect(await page.locator('main').textContent()).toMatch(
    /Held \(2\)[\s\S]*Blocked \(1\)[\s\S]*Landed \(1\)/,
  );
  expect([...faults, ...(await inspectThemes(page, 'board'))]).toEqual([]);
});

test('headless workers and the merge queue finish the board', async () => {
  const children = serving!.map((line) => spawn('sh', ['-c', `exec ${line}`], { cwd: repository, env }));
  atEnd(() => children.map((child) => child.kill('SIGKILL')));
  let log = '';
  for (const { stdout, stderr } of children) {
    for (const stream of [stdout, stderr]) stream.on('data', (text) => (log += text));
  }
  await until(
    () => log.includes('verbose-docs landed') || children.some(({ exitCode }) => exitCode !== null),
  );
  expect(runGit(repository, 'log', '--format=%s', 'main..integration').split('\n'), log).toEqual([
    'Document the --verbose flag',
    'Start a changelog',
    'Add a --verbose flag',
    'Greet',
  ]);
});
