/** The survey in Go and as a page, each against a node that the command has started. */
import { type ChildProcess, execFile, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { nodesAsProcesses, until } from '../../harness/nodes.ts';
import { isGate, reportMissing } from '../../tiers.ts';
import { joinThin } from './join-thin.ts';

const run = promisify(execFile);
const examples = join(import.meta.dirname, '../../../examples/any-language');
const guide = readFileSync(join(import.meta.dirname, '../../../docs/any-language.md'), 'utf8');
const executablePath = '/usr/bin/chromium';
const hasGo = spawnSync('go', ['version']).status === 0;
if (!hasGo) reportMissing('the Go example: no go');
if (!existsSync(executablePath)) reportMissing('the page of the survey: no chromium');

const forGo = nodesAsProcesses();
const forPage = nodesAsProcesses();
const pages = createServer((_, response) =>
  response.setHeader('content-type', 'text/html').end(readFileSync(join(examples, 'survey.html'))),
);
const scouts: ChildProcess[] = [];

beforeAll(() => once(pages.listen(0, '127.0.0.1'), 'listening'));
afterAll(async () => {
  for (const scout of scouts) scout.kill();
  pages.close();
  await Promise.all([forGo.stop(), forPage.stop()]);
});

test.runIf(hasGo)('the Go agents survey the farm, and again after their node has restarted', async () => {
  const program = join(forGo.folder, 'survey');
  const [node] = await Promise.all([
    forGo.start(),
    run('go', ['build', '-buildvcs=false', '-o', program, '.'], { cwd: join(examples, 'go') }),
  ]);
  const options = { cwd: forGo.folder, env: { AMPMESH_NODE: node.agentUrl, AMPMESH_TOKEN: node.agentToken } };
  const untilReady = () => Promise.all(scouts.map((scout) => once(scout.stdout!, 'data')));
  const survey = async () => (await run(program, ['grower'], options)).stdout;

  scouts.push(spawn(program, ['drone', '0.9'], options), spawn(program, ['rover', '0.6'], options));
  await untilReady();
  expect(await survey()).toBe(/```text\n(.*?)```/s.exec(guide)![1]);

  await node.kill();
  await Promise.all([untilReady(), forGo.restart(0, { port: Number(new URL(node.agentUrl).port) })]);
  expect(await survey()).toMatch(/: The north field is dry\nwater: yes\n$/);
});

test.runIf(hasGo && !isGate)(
  'the run of the Go irrigator survives `kill -9`, and opens the valve once',
  async () => {
    const node = forGo.nodes[0]!;
    const env = { AMPMESH_NODE: node.agentUrl, AMPMESH_TOKEN: node.agentToken };
    let printed = '';
    function start(): ChildProcess {
      const child = spawn(join(forGo.folder, 'survey'), ['irrigator'], { cwd: forGo.folder, env });
      child.stdout.on('data', (data) => (printed += data));
      scouts.push(child);
      return child;
    }

    const first = start();
    await until(() => printed === 'ready\n');
    const { call, socket } = await joinThin(
      { url: node.agentUrl, token: node.agentToken },
      { name: 'farmer' },
    );
    const result = call('call', { skill: 'irrigate', input: '', key: 'north' });
    await until(() => printed.includes('open'));
    // The record follows the step's reply, and the run then sleeps for ten seconds.
    await sleep(3_000);
    first.kill('SIGKILL');
    start();

    expect(await result).toBe('That was watering 1 of north.');
    expect(printed.match(/^.* the valve/gm)).toEqual(['open the valve', 'close the valve']);
    socket.close();
  },
);

test.runIf(existsSync(executablePath))(
  'the page needs the token, and surveys the farm again after a reload',
  async () => {
    const origin = `http://127.0.0.1:${(pages.address() as AddressInfo).port}`;
    const node = await forPage.start({ flags: ['--origins', origin] });
    const args = [
      '--no-sandbox',
      '--no-proxy-server',
      '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1',
    ];
    const { chromium } = await import('playwright-core');
    await using browser = await chromium.launch({ executablePath, args });
    const page = await browser.newPage();

    async function survey(token: string, last: string): Promise<string[]> {
      await page.goto(origin);
      await page.getByLabel('Node').fill(node.agentUrl);
      await page.getByLabel('Token').fill(token);
      await page.getByRole('button').click();
      await page.getByText(last).first().waitFor();
      return page.getByRole('listitem').allTextContents();
    }

    expect((await survey('wrong', 'no connection'))[0]).toContain('token');
    expect(await survey(node.agentToken, 'water:')).toEqual(['drone: The north field is dry', 'water: yes']);
    expect(await survey(node.agentToken, 'water:')).toEqual([
      expect.stringContaining('is dry'),
      'water: yes',
    ]);
  },
);
