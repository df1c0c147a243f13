/** Three machines of release 0.13.0, all keepers, each with a node and an LLM agent. Their applications keep running. */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { openFlows } from '../../apps/workflows/index.ts';
import { ask, composeAnswer, connectAgent, createAgentKey, type JobResult } from '../../client.ts';
import { readPackageInfo } from '../../node/package-info.ts';
import { viewJob } from '../../protocol/job/job-view.ts';
import { readLines } from '../apps/batches/office.ts';
import { addressOf, startProgram } from '../client/calls/start-program.ts';
import { bin } from '../harness/command.ts';
import { fromRoot } from '../harness/integration-mesh.ts';
import { startModelServer } from '../harness/model-server.ts';
import { nodesAsProcesses, until, untilKnown } from '../harness/nodes.ts';
import { untilRedundant } from '../node/queues/stores.ts';
import { startStoredBatches } from './stored-batches.ts';
import { startTeamwork } from './teamwork.ts';
import { unpackRelease } from './unpack-release.ts';
import { startWaitingRuns } from './waiting-runs.ts';

const machines = [0, 1, 2];
/** On a busy machine, a restart takes longer than the default. */
const reconnectMs = 300_000;

test('a cluster of 0.13.0 is upgraded node by node and one node goes back and forth, and no work, batch, waiting run, vote or claim is lost', {
  timeout: 900_000,
}, async () => {
  const mesh = nodesAsProcesses();
  onTestFinished(() => mesh.stop());
  const old = unpackRelease('0.13.0', join(mesh.folder, 'old'));
  const commands = machines.map(() => old);
  for (const command of commands) await mesh.start({ command });

  // The LLM repeats an order's code. It answers a detached job only after the next change of release.
  let changed = Promise.withResolvers<void>();
  const begun = new Set<string>();
  async function reply({ text }: { readonly text: string }) {
    if (text.includes('Choose the cheapest plan')) return { text: '{"plan":{"action":"answer"}}' };
    const code = /order (\w+-\w+)/.exec(text)?.[1] ?? '';
    if (code.startsWith('held') && !begun.has(code) && begun.add(code)) await changed.promise;
    return { text: `The order ${code} has shipped.` };
  }
  const llm = await startModelServer({ scripts: { scripted: reply } });
  onTestFinished(() => llm.stop());
  function optionsAt(at: number) {
    const { httpUrl, token } = mesh.nodes[at]!;
    const own = {
      AMPMESH_NODE: httpUrl,
      AMPMESH_TOKEN: token,
      AMPMESH_HOME: join(mesh.folder, `home-${at}`),
    };
    return { cwd: mesh.folder, env: { ...process.env, ...own } };
  }
  const run = async (at: number, ...args: string[]) =>
    (await promisify(execFile)(process.execPath, [commands[at]!, ...args], optionsAt(at))).stdout.trim();
  const hosts: ChildProcess[] = [];
  onTestFinished(() => hosts.forEach((host) => void host.kill('SIGKILL')));
  async function startClerk(at: number): Promise<void> {
    const file = `clerk${at}.yaml`;
    const model = { url: llm.url, name: 'scripted' };
    writeFileSync(
      join(mesh.folder, file),
      JSON.stringify({ can: 'Knows whether an order has shipped', model }),
    );
    const host = spawn(process.execPath, [commands[at]!, 'agent', 'run', file], optionsAt(at));
    hosts[at] = host;
    let output = '';
    for (const stream of [host.stdout, host.stderr]) stream.on('data', (text) => (output += text));
    await until(() => output.includes('joined') || host.exitCode !== null);
    expect(output).toContain('joined');
  }
  await Promise.all(machines.map(startClerk));

  const oldClient = { client: join(mesh.folder, 'old/client.ts') };
  const workers = await Promise.all([
    startProgram('old-worker', mesh.nodes[1]!, oldClient),
    startProgram('new-worker', mesh.nodes[2]!),
  ]);
  const agents = await Promise.all(
    mesh.nodes.map(async (node, at) => {
      const init = { nodes: [addressOf(node)], name: `application-${at}`, key: await createAgentKey() };
      const agent = await connectAgent({ ...init, reconnectMs });
      onTestFinished(() => agent.close());
      return agent;
    }),
  );
  for (const agent of agents) await untilKnown(agent, agents);
  await untilRedundant(agents[0]!, 3);
  const calling = { workers: ['old-worker', 'new-worker'] };
  const callers = await Promise.all([
    startProgram('old-caller', mesh.nodes[2]!, { ...oldClient, ...calling }),
    startProgram('new-caller', mesh.nodes[0]!, calling),
  ]);

  const teamwork = await startTeamwork(mesh.nodes.map(addressOf), join(mesh.folder, 'old'));
  const waiting = await startWaitingRuns(
    mesh.nodes.map(addressOf),
    join(mesh.folder, 'home-of-payers'),
    join(mesh.folder, 'old'),
  );
  const endBatches = await startStoredBatches({ url: mesh.nodes[1]!.agentUrl, token: mesh.nodes[1]!.token });
  const failures: string[] = [];
  const owner = await createAgentKey();
  const queues = agents.map((agent) => agent.queue<string, string>('orders', { owner }));
  const tasks = machines.map(() => new Map<string, string>());
  const jobs = machines.map((): JobResult[] => []);
  let isOver = false;
  let runCount = 0;
  const slowestMs = { task: 0, job: 0, survey: 0 };
  onTestFinished(() => {
    isOver = true;
  });
  async function repeat(
    kind: keyof typeof slowestMs,
    pauseMs: number,
    step: (count: number) => Promise<unknown>,
  ): Promise<void> {
    for (let count = 0; !isOver; count++, await sleep(pauseMs)) {
      const sinceMs = Date.now();
      await step(count).catch((error: unknown) => failures.push(String(error)));
      slowestMs[kind] = Math.max(slowestMs[kind], Date.now() - sinceMs);
    }
  }
  const lanes = machines.flatMap((at) => {
    queues[at]!.serve(({ value }) => sleep(200, `${value} is packed`).finally(() => runCount++), {
      concurrency: 4,
    });
    return [
      repeat('task', 100, async (count) =>
        tasks[at]!.set(await queues[at]!.add(`${at}/${count}`), `${at}/${count}`),
      ),
      repeat('job', 1_000, async (count) => {
        const code = `live-m${at}n${count}`;
        const job = await ask(agents[at]!, { query: `Has the order ${code} shipped?` });
        expect(`${job.end}: ${composeAnswer(job).text}`).toContain(
          `complete: The order ${code} has shipped.`,
        );
        jobs[at]!.push(job);
      }),
    ];
  });
  lanes.push(...teamwork.rounds.map((playRound) => repeat('survey', 1_000, playRound)));
  const listFailures = () => [...new Set([...failures, ...callers.flatMap(({ list }) => list('failed'))])];
  /** Every caller reaches every worker, every machine adds tasks and ends jobs, and every scout ends a round. */
  async function untilAllAdvance(): Promise<void> {
    const count = () => [
      ...callers.flatMap(({ list }) =>
        calling.workers.map((to) => list('ok').filter((id) => id.includes(to)).length / 10),
      ),
      ...machines.flatMap((at) => [tasks[at]!.size / 10, jobs[at]!.length / 2]),
      ...teamwork.claims.map((claims) => claims.length),
    ];
    const before = count();
    await until(() => count().every((now, at) => now >= before[at]! + 1) || listFailures().length > 0);
    expect(listFailures()).toEqual([]);
  }

  const detached: { at: number; id: string; code: string }[] = [];
  await untilAllAdvance();
  const flows = openFlows(agents[1]!);
  const flow = await flows.start({
    steps: {
      first: { call: 'lookup', input: { id: 'before' } },
      approve: { person: 'Is {{first.id}} right?' },
      second: { call: 'lookup', input: { id: '{{first.id}} and after' }, after: 'approve' },
    },
  });
  await until(async () => (await flows.show(flow)).questions.length > 0);

  const changes = [...machines.map((at) => [at, bin] as const), [0, old] as const, [0, bin] as const];
  for (const [at, command] of changes) {
    const code = `held-n${detached.length}`;
    detached.push({ at, code, id: await run(at, 'ask', `Has the order ${code} shipped?`, '--detach') });
    await until(() => begun.has(code));
    await waiting.beginRuns();
    await waiting.stopWorker(at);
    hosts[at]!.kill('SIGTERM');
    await Promise.all([once(hosts[at]!, 'exit'), mesh.nodes[at]!.stop()]);
    commands[at] = command;
    await mesh.restart(at, { command, port: Number(new URL(mesh.nodes[at]!.httpUrl).port) });
    await startClerk(at);
    await waiting.startWorker(at, command === old ? join(mesh.folder, 'old') : fromRoot('.'));
    changed.resolve();
    changed = Promise.withResolvers();
    await untilAllAdvance();
    expect(JSON.parse(await run(at, 'doctor', '--peers', '2', '--json'))).toMatchObject({
      release: command === old ? '0.13.0' : readPackageInfo().version,
      toleratedLosses: { queues: 1 },
    });
  }
  const waitedCount = await waiting.endRuns((id) => run(1, 'approvals', 'approve', id));
  isOver = true;
  await Promise.all([...lanes, ...callers.map(({ child }) => child.stdin.end() && once(child, 'close'))]);

  await flows.answer(flow, (await flows.show(flow)).questions[0]!.id, 'approve');
  expect(await flows.result(flow)).toMatchObject({
    end: 'complete',
    output: { id: 'before and after' },
  });

  await endBatches();

  const rows = Array.from({ length: 100 }, (_, at) => `row-${at}`);
  writeFileSync(join(mesh.folder, 'rows.csv'), ['id', ...rows].join('\n'));
  const results = readLines(await run(0, 'call', 'charge', '--each', 'rows.csv'));
  expect(results.map(({ output }) => output.id)).toEqual(rows);
  expect(new Set(results.map(({ output }) => output.by))).toEqual(new Set(calling.workers));

  expect(listFailures()).toEqual([]);
  await teamwork.expectClaimsEverywhere();
  const calls = callers.flatMap(({ list }) => list('ok'));
  expect(workers.flatMap(({ list }) => list('ran')).sort()).toEqual([...calls, ...rows].sort());
  const added = tasks.flatMap((own) => [...own]);
  expect(await Promise.all(added.map(([id]) => queues[0]!.result(id)))).toEqual(
    added.map(([, value]) => `${value} is packed`),
  );
  expect(await queues[1]!.stats()).toMatchObject({ done: added.length, waiting: 0, dead: 0 });
  for (const { at, id, code } of detached) {
    expect(await run(at, 'jobs', 'result', id)).toContain(`The order ${code} has shipped.`);
  }
  for (const at of machines) {
    for (const { space, deliverable } of jobs[at]!) {
      const { contributions } = viewJob((await agents[at]!.query('space', space)).items as never);
      expect(contributions.map(({ id }) => id)).toContain(deliverable!.id);
    }
  }
  console.log(
    `${teamwork.claims.flat().length} claims among coalitions and votes, ${calls.length} calls, ${jobs.flat().length + detached.length} jobs and ${added.length} tasks, of which ${runCount - added.length} ran again. ${waitedCount} durable runs waited. The longest waits in ms: ${JSON.stringify(slowestMs)}.`,
  );
});
