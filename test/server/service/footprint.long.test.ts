/**
 * Measures memory and CPU of an idle machine, start times, and the growth after many questions.
 * `AMPMESH_TEST_QUESTIONS=100,5000` sets the two counts. It needs Linux and faketime. `npm run test:long` builds
 * the command as it is published; the source needs more memory.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { globSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { loadavg, tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { createMemoryStore } from '../../../client/connection/index.ts';
import { askOrRecall, connectAgent, createAgentKey } from '../../../client.ts';
import { commandFlags } from '../../../node/local/own-command.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import { type ModelServer, startModelServer } from '../../harness/model-server.ts';
import { citeAll, ownPortFlags, ServiceMachine } from '../../harness/service-machine.ts';

vi.setConfig({ testTimeout: 3 * 3_600_000, hookTimeout: 300_000 });
const [few = 100, many = 5_000] = process.env.AMPMESH_TEST_QUESTIONS?.split(',').map(Number) ?? [];
const machine = new ServiceMachine(mkdtempSync(join(tmpdir(), 'ampmesh-footprint-')));
let model: ModelServer;
let askedCount = 0;

/** A start with thousands of stored jobs can take minutes on a busy machine. */
const untilRunning = () =>
  machine.until(
    ({ service }) => service?.parts.filter(({ state }) => state === 'running').length === 8,
    1_800_000,
  );

/** Resident memory counts the pages of Node.js itself once for each process. `ownMb` leaves those out. */
async function measure() {
  const pids = await machine.listPids();
  const sum = (file: string, read: (text: string) => number) =>
    pids.reduce((all, pid) => all + read(readFileSync(`/proc/${pid}/${file}`, 'utf8')), 0);
  const megabytes = (field: string) =>
    Math.round(
      sum('status', (text) => Number(new RegExp(`${field}:\\s+(\\d+)`).exec(text)![1]) * 1_024) / 1e6,
    );
  const ticks = (text: string) =>
    text
      .split(') ')[1]!
      .split(' ')
      .slice(11, 13)
      .reduce((a, b) => a + Number(b), 0);
  return {
    residentMb: megabytes('VmRSS'),
    ownMb: megabytes('RssAnon'),
    cpuSeconds: sum('stat', ticks) / 100,
    diskMb: Number.parseInt(String(execFileSync('du', ['-sb', join(machine.home, '.ampmesh')])), 10) / 1e6,
  };
}

/** Asks as `ampmesh ask` does, with a new key each time, until `count` questions have been asked. */
async function askUpTo(count: number): Promise<void> {
  const url = `${(await machine.status()).service!.node.httpUrl!.replace('http', 'ws')}/amp/mesh`;
  const token = readFileSync(join(machine.home, '.ampmesh/node/agent-token'), 'utf8').trim();
  async function keepAsking(): Promise<void> {
    while (askedCount < count) {
      const query = `What does the Zephyr pump cost in order ${askedCount++}?`;
      const agent = await connectAgent({
        nodes: [{ url, token }],
        name: 'asker',
        key: await createAgentKey(),
      });
      const { end } = await askOrRecall(agent, { query, answers: createMemoryStore(), similarity: () => 0 });
      expect(end).toBe('complete');
      await agent.flush();
      agent.close();
    }
  }
  await Promise.all([keepAsking(), keepAsking(), keepAsking()]);
}

beforeAll(async () => {
  model = await startModelServer({ scripts: { citing: citeAll } });
  await machine.run('up', ...(await ownPortFlags()));
  const folders = [0, 1, 2, 3, 4].map((at) => {
    machine.write(`folder${at}/price.md`, `The Zephyr pump ${at} costs ${40 + at} euros.`);
    return `folder${at}`;
  });
  const agents = [0, 1, 2].map((at) =>
    machine.write(`agent${at}.yaml`, `can: Knows topic ${at}\nmodel: { url: ${model.url}, name: citing }\n`),
  );
  for (const target of [...folders, ...agents]) await machine.run('add', target);
  await untilRunning();
});
afterAll(async () => {
  await machine.try('down');
  await model.stop();
  rmSync(machine.home, { recursive: true });
});

test('five folders and three agents are small and quiet', async () => {
  // V8 returns the memory of the start once a process has been idle for a while.
  await sleep(120_000);
  const before = await measure();
  await sleep(60_000);
  const idle = await measure();
  const corePercent = (100 * (idle.cpuSeconds - before.cpuSeconds)) / 60;
  console.log('idle', idle, { corePercent });
  expect(idle.residentMb).toBeLessThanOrEqual(400);
  expect(corePercent).toBeLessThanOrEqual(1);
});

test('the start times of status and search are reported', () => {
  const ampmesh = [...commandFlags(), machine.command];
  const commands = {
    node: ['-e', '0'],
    status: [...ampmesh, 'status'],
    search: [...ampmesh, 'search', 'Zephyr pump'],
  };
  // The commands take turns, so that a change of the machine's load affects all of them.
  const rounds = Array.from({ length: 11 }, () =>
    Object.values(commands).map((args) => {
      const startMs = performance.now();
      expect(spawnSync(process.execPath, args, { env: machine.env }).status).toBe(0);
      return Math.round(performance.now() - startMs);
    }),
  );
  const medians = Object.keys(commands).map((name, at) => [
    name,
    rounds.map((times) => times[at]!).sort((a, b) => a - b)[5],
  ]);
  console.log('median ms', Object.fromEntries(medians), { load: loadavg()[0] });
});

test('after the retention period, many questions leave no more than a few do', async () => {
  await askUpTo(few);
  const level = await measure();
  await askUpTo(many);
  console.log({ [`after ${few}`]: level, [`after ${many}`]: await measure() });
  await machine.run('down');
  Object.assign(machine.env, {
    LD_PRELOAD: globSync('/usr/lib/*/faketime/libfaketimeMT.so.1')[0],
    FAKETIME: '+92d',
    FAKETIME_DONT_FAKE_MONOTONIC: '1',
    FAKETIME_FORCE_MONOTONIC_FIX: '0',
    FAKETIME_DISABLE_SHM: '1',
  });
  machine.spawn(['service'], { stdio: 'ignore' });
  await untilRunning();
  await machine.until((status) => Number(fieldsOf(status).spaceCount) < few, 1_800_000);
  await sleep(30_000);
  const after = await measure();
  console.log({ 'after 92 days and a restart': after });
  const found = spawnSync('grep', ['-rl', 'in order 1', join(machine.home, '.ampmesh')], {
    encoding: 'utf8',
  });
  expect(found.stdout).toBe('');
  expect(after.diskMb).toBeLessThanOrEqual(1.2 * level.diskMb);
  expect(after.residentMb).toBeLessThanOrEqual(1.2 * level.residentMb);
});
