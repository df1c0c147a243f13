/** Five nodes as processes, and `kill -9`. The long tier runs the full sizes on both stores, which takes an hour. */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { QueueLink } from '../../../client/queue/index.ts';
import { connectAgent, createAgentKey, openJobs, readAgentKey } from '../../../client.ts';
import { findFreePorts } from '../../../node/local/free-ports.ts';
import type { WorkStoreKind } from '../../../protocol/raft/index.ts';
import { RandomStream } from '../../../sim/clock/random.ts';
import { bin } from '../../harness/command.ts';
import { nodesAsProcesses, until } from '../../harness/nodes.ts';
import { isLong } from '../../tiers.ts';
import { listStores, openStore, untilBalanced, untilRedundant } from './stores.ts';

const killCount = isLong ? 50 : 4;
const tasksPerKill = isLong ? 2_000 : 400;
const taskCount = killCount * tasksPerKill;
const workerCount = isLong ? 20 : 5;

const stores = isLong ? await listStores() : (['raft'] as const);
/** `partitions` is NATS with a queue of eight partitions, whose nodes also leave and join. */
const layouts = [...stores, ...((await listStores()).includes('nats') ? (['partitions'] as const) : [])];

async function startFive(kind: WorkStoreKind) {
  const mesh = nodesAsProcesses();
  const children: ChildProcess[] = [];
  const { flags, nats, stop } = await openStore(kind, mesh.folder);
  onTestFinished(() => {
    for (const child of children) child.kill('SIGKILL');
    return stop().then(mesh.stop);
  });
  for (let at = 0; at < 5; at++) await mesh.start({ flags, port: (await findFreePorts(1))[0]! });
  const from = (first: number) =>
    mesh.nodes
      .map((_, at) => mesh.nodes[(first + at) % 5]!)
      .map((node) => ({ url: node.agentUrl, token: node.agentToken }));
  const agent = await connectAgent({
    nodes: from(4),
    name: 'test',
    key: await createAgentKey(),
    reconnectMs: 600_000,
  });
  onTestFinished(() => agent.close());
  const patient = { timeoutMs: 600_000 };
  const findKeepers = async () =>
    (await new QueueLink(agent, undefined, patient).call('keepers', {})).explain;
  await untilRedundant(agent, 5);
  return {
    mesh,
    agent,
    patient,
    nats,
    findLeader: () => findKeepers().then(({ leader }) => mesh.nodes.findIndex(({ did }) => did === leader)),
    async killAndRestart(at: number) {
      await mesh.nodes[at]!.kill();
      await mesh.restart(at, { port: Number(new URL(mesh.nodes[at]!.httpUrl).port) });
    },
    startAgent(at: number, args: readonly string[], hear: (line: string) => void) {
      const program = [join(import.meta.dirname, 'worker-program.ts'), JSON.stringify(from(at)), ...args];
      const child = spawn(process.execPath, program, { stdio: ['pipe', 'pipe', 'inherit'] });
      createInterface({ input: child.stdout }).on('line', hear);
      children.push(child);
      return child;
    },
    async ampmesh(at: number, ...words: readonly string[]) {
      const { agentUrl, agentToken } = mesh.nodes[at]!;
      const env = {
        ...process.env,
        AMPMESH_HOME: mesh.folder,
        AMPMESH_NODE: agentUrl,
        AMPMESH_TOKEN: agentToken,
      };
      return (
        await promisify(execFile)(process.execPath, [bin, ...words], { env, cwd: mesh.folder })
      ).stdout.trim();
    },
  };
}

test.each(stores)(
  "%s: the asker's node and the team's are killed as --detach returns, and a third has the result",
  async (store) => {
    const { mesh, startAgent, ampmesh, findLeader } = await startFive(store);
    const leader = await findLeader();
    const said = [] as string[];
    // Whichever of the two experts coordinates, its node is the leader's, and dies.
    for (const part of ['white', 'black']) startAgent(leader, [part, '3', '1000'], (line) => said.push(line));
    await until(() => said.length === 2);
    writeFileSync(join(mesh.folder, 'a.txt'), 'On the hill. ');
    const id = await ampmesh((leader + 1) % 5, 'ask', 'Count sheep', '--attach', 'a.txt', '--detach');
    await Promise.all([leader, (leader + 1) % 5].map((at) => mesh.nodes[at]!.kill()));
    const killedAtMs = Date.now();
    const answer = await ampmesh((leader + 3) % 5, 'jobs', 'result', id);
    console.log(
      `result after ${Date.now() - killedAtMs} ms\n${await ampmesh((leader + 2) % 5, 'jobs', 'show', id)}`,
    );
    for (const part of ['white', 'black']) {
      expect(answer).toContain(`On the hill. The ${part} were counted: 0 1 2`);
    }
  },
);

test.runIf(isLong).each(stores)(
  '%s: a job of ten minutes continues from its checkpoints while its runners and its expert are killed',
  async (store) => {
    const { mesh, agent, patient, startAgent, ampmesh, killAndRestart } = await startFive(store);
    const said: string[] = [];
    const startExpert = () => startAgent(1, ['sheep', '60', '10000'], (line) => said.push(line));
    const countSteps = () => said.filter((line) => line === 'step').length;
    let expert = startExpert();
    await until(() => said.length > 0);
    const id = await ampmesh(0, 'ask', 'Count sheep', '--detach');
    const jobs = openJobs(agent, {
      ...patient,
      owner: await readAgentKey(readFileSync(join(mesh.folder, 'key'), 'utf8')),
    });
    onTestFinished(async () =>
      console.log(
        countSteps(),
        'steps',
        JSON.stringify(await jobs.show(id), [
          'state',
          'attempts',
          'name',
          'end',
          'error',
          'progress',
          'lines',
          'text',
        ]),
      ),
    );
    for (let kill = 1; kill <= 8; kill++) {
      let job = await jobs.show(id);
      for (
        ;
        countSteps() < kill * 6 || job.lease === undefined;
        job = await sleep(2_000).then(() => jobs.show(id))
      ) {
        expect(job.endedAt).toBeUndefined();
      }
      if (kill % 3 !== 0) await killAndRestart(mesh.nodes.findIndex(({ name }) => name === job.lease!.name));
      else if (expert.kill('SIGKILL')) expert = startExpert();
    }
    expect(await ampmesh(2, 'jobs', 'result', id)).toContain(
      Array.from({ length: 60 }, (_, at) => at).join(' '),
    );
    expect(countSteps()).toBeLessThan(90);
  },
);

test.each(layouts)(
  `%s: ${taskCount} tasks have one accepted result each after ${killCount} kills`,
  async (store) => {
    const isSpread = store === 'partitions';
    const { mesh, nats, agent, patient, startAgent, killAndRestart, findLeader } = await startFive(
      isSpread ? 'nats' : store,
    );
    const random = RandomStream.fromSeed(1);
    const queue = agent.queue<number, [number, number]>('squares', patient);
    if (isSpread) await queue.configure({ partitions: 8 });
    const told: string[] = [];
    const startWorker = (at: number) => startAgent(at, [], (line) => told.push(line));
    const workers = Array.from({ length: workerCount }, (_, at) => startWorker(at));
    const ids: string[] = [];
    const kills = { leaders: 0, others: 0, workers: 0, servers: 0 };
    const changes = { left: 0, joined: 0 };
    /** A node leaves cleanly, and a new one with an empty disk takes its port. */
    async function replaceNode(at: number) {
      await mesh.nodes[at]!.stop();
      changes.left += 1;
      const data = join(mesh.folder, `n${at}`);
      for (const end of ['', '-wal']) rmSync(join(data, `node.sqlite${end}`), { force: true });
      await mesh.restart(at, { port: Number(new URL(mesh.nodes[at]!.httpUrl).port) });
      changes.joined += 1;
    }
    // Each kill happens while a batch of tasks is being added and done.
    for (let round = 0; round < killCount; round++) {
      const leader = await findLeader();
      const before = told.length + random.below(tasksPerKill / 2);
      // A task with a key is not in the partition of its id.
      const keyOf = (at: number) => (isSpread && at % 10 === 0 ? `${round}-${at % 200}` : undefined);
      const adding = Promise.all(
        Array.from({ length: tasksPerKill }, (_, at) =>
          queue.add(ids.length + at, { tries: 20, key: keyOf(at) }),
        ),
      );
      await until(() => told.length > before);
      const kind = (['leaders', 'workers', 'others', nats ? 'servers' : 'workers'] as const)[round % 4]!;
      const at = random.below(workerCount);
      kills[kind] += 1;
      if (isSpread && round % 4 === 1) await replaceNode(random.below(5));
      if (kind === 'servers') {
        await nats!.kill(kills.servers % 3).then(() => nats!.restart(kills.servers % 3));
      } else if (kind !== 'workers') {
        await killAndRestart(kind === 'leaders' ? leader : (leader + 1 + (at % 4)) % 5);
      } else if (workers[at]!.kill('SIGKILL')) {
        workers[at] = startWorker(at);
      }
      ids.push(...(await adding));
      if (round % 5 === 4) console.log(`${round + 1} kills, ${told.length} results`);
    }
    const results: [number, number][] = [];
    while (results.length < ids.length) {
      results.push(
        ...(await Promise.all(
          ids.slice(results.length, results.length + 2_000).map((id) => queue.result(id)),
        )),
      );
    }
    expect(results.filter(([square], at) => square !== at ** 2)).toEqual([]);
    // A killed worker may not have reported its last results. Every reported result must be the final one.
    const standing = new Set(ids.map((id, at) => `${id} ${results[at]![1]}`));
    expect(told.filter((line) => !standing.has(line))).toEqual([]);
    if (isSpread) await untilBalanced(queue, 5);
    const stats = await queue.stats();
    console.log(
      kills,
      changes,
      `${told.length} acceptances reported, ${results.filter(([, attempt]) => attempt > 1).length} tasks ran again`,
    );
    expect(stats).toMatchObject({
      done: taskCount,
      dead: 0,
      waiting: 0,
      working: 0,
      totals: { added: taskCount, done: taskCount },
    });
  },
);
