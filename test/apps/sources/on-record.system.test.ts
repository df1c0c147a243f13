/** The two agents of the guide to incidents in real processes, and the Python specialist of examples/on-call. */
import { once } from 'node:events';
import { appendFileSync, mkdtempSync, readFileSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { startShop } from '../../../examples/on-call/practice/shop.ts';
import { isAlive } from '../../../protocol/machines/is-alive.ts';
import { readGuide } from '../../cli/guides.ts';
import { ownPortFlags, ServiceMachine } from '../../harness/service-machine.ts';
import { openSharedVenv } from '../../python/venv.ts';

const root = join(import.meta.dirname, '../../..');
const folder = mkdtempSync(join(tmpdir(), 'ampmesh-records-'));
const web = new ServiceMachine(join(folder, 'web'));
const patience = { timeout: 150_000, interval: 300 };
const guide = readGuide('sources#investigate-an-incident');

function readBlock(page: string, language: string): string {
  return page.split(`\`\`\`${language}\n`)[1]!.split('```')[0]!;
}

function runAgents(file: string) {
  const child = web.spawn(['agent', 'dev', file, '--quiet'], { detached: true });
  const exited = once(child, 'exit');
  const agents = { output: '', kill };

  async function kill(): Promise<void> {
    if ((child.exitCode ?? child.signalCode) === null) process.kill(-child.pid!, 'SIGKILL');
    await exited;
  }

  for (const stream of [child.stdout!, child.stderr!]) {
    stream.on('data', (chunk) => {
      agents.output += chunk;
    });
  }
  onTestFinished(kill);
  return agents;
}

beforeAll(async () => {
  const venv = await openSharedVenv();
  symlinkSync(venv.folder, join(web.home, '.venv'));
  await web.run('up', '--name', 'web1', '--set', 'labels=role=web', ...(await ownPortFlags()));
});

afterAll(async () => {
  await web.try('down');
  rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
});

test('of 10,000 records, neither language misses one through a rotation and kill -9 of both ends', async () => {
  const log = web.write('app/app.log', '2026-03-09T08:00:00Z ERROR too early\n');
  const append = (text: string) => appendFileSync(log, `${new Date().toISOString()} ${text}\n`);
  let count = 0;
  function appendUpTo(total: number): void {
    for (; count < total; count++) {
      for (const text of [`ERROR order ${count} failed`, 'INFO fine']) append(text);
    }
  }

  await web.run('add', 'app');
  const files = [
    web.write('watch.ts', readBlock(guide, 'ts')),
    web.write('watch.py', readBlock(guide, 'python')),
  ];
  const first = files.map(runAgents);
  for (const agent of first) {
    await expect.poll(() => append('FATAL probe') ?? agent.output, patience).toContain('probe');
  }

  appendUpTo(3_000);
  for (const agent of first) await expect.poll(() => agent.output, patience).toContain('order');
  await Promise.all(first.map((agent) => agent.kill()));
  const pids = await web.listPids();
  await web.killAll();
  // A killed process takes a moment to end.
  await expect.poll(() => pids.filter(isAlive)).toEqual([]);

  appendUpTo(6_000);
  renameSync(log, `${log}.1`);
  appendUpTo(10_000);
  await web.run('up');

  for (const [at, agent] of files.map(runAgents).entries()) {
    const read = () => first[at]!.output + agent.output;
    await expect.poll(() => new Set(read().match(/order \d+ failed/g)).size, patience).toBe(10_000);
    expect(read()).not.toMatch(/INFO fine|too early/);
  }
});

test('the specialist of the on-call README has under 30 lines, and wins its bid', async () => {
  const shop = await startShop(join(web.home, 'logs'));
  onTestFinished(shop.stop);
  web.env.OPS_URL = shop.url;
  await web.run('add', './logs');

  const code = readBlock(readFileSync(join(root, 'examples/on-call/README.md'), 'utf8'), 'python');
  expect(code.split('\n').length).toBeLessThan(30);
  runAgents(web.write('certificates.py', code));
  await web.untilOutput(/certificates/, 'agents');
  const team = runAgents(join(root, 'examples/on-call/agents.ts'));
  shop.expireCertificate();

  await expect.poll(() => team.output, patience).toContain('handed to a person');
  expect(team.output).toMatch(/winning bidders: .*certificates/);
  expect(team.output).toContain('A certificate has expired');
  expect(shop.listActions()).toEqual(['page']);
});
