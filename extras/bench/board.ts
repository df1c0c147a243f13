/**
 * `bench board`: the latency of claiming a task on a board of 10,000 tasks with dependencies and overlapping paths, on three
 * nodes that fsync. The baseline is a claim on a plain queue of 10,000 tasks in the same mesh, interleaved with it.
 */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { loadavg, tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { medianOf } from '../../analysis/statistics.ts';
import { leaveTraces } from '../../apps/build/board/file-traces.ts';
import { Board, openBoardSession } from '../../apps/build/board/index.ts';
import { TaskLease } from '../../apps/build/board/task-lease.ts';
import { git, readIdentity } from '../../apps/build/git/index.ts';
import { QueueLink } from '../../client/queue/index.ts';
import { type Agent, connectAgent, createAgentKey } from '../../client.ts';
import { type NodeProcess, spawnNode } from '../../node/local/spawn-node.ts';
import { atMost, type BenchReport, describeMachine, round } from './report.ts';

const nodeCount = 3;
/** Tasks that stay held during the measurement, so that many ready tasks have a reserved path. */
const heldCount = 8;
const medianMsMax = 50;

const pathOf = (number: number) => `src/folder-${number % 20}/file-${number % 200}.ts`;

export async function runBoardBench({ taskCount = 10_000, claimCount = 200 } = {}): Promise<BenchReport> {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-bench-board-'));
  const nodes: NodeProcess[] = [];
  const agents: Agent[] = [];
  async function connect({ agentUrl: url, agentToken: token }: NodeProcess): Promise<Agent> {
    agents.push(await connectAgent({ nodes: [{ url, token }], name: 'bench', key: await createAgentKey() }));
    return agents.at(-1)!;
  }
  try {
    for (let at = 0; at < nodeCount; at++) {
      const bootstrap = nodes.flatMap((node) => node.addresses);
      nodes.push(
        await spawnNode({
          mesh: `bench-board-${process.pid}`,
          name: `n${at}`,
          data: join(folder, `${at}`),
          bootstrap,
        }),
      );
    }
    const other = await connect(nodes[0]!);
    const findKeepers = async () => (await new QueueLink(other, undefined).call('keepers', {})).explain;
    while ((await findKeepers()).keeperCount < nodeCount) await sleep(200);
    const { leader } = await findKeepers();
    // On a follower, each request needs one more round trip.
    const agent = await connect(nodes.find(({ did }) => did !== leader)!);
    const repository = join(folder, 'repository');
    mkdirSync(repository);
    await git(repository, ['init', '--quiet']);
    await git(repository, ['commit', '--allow-empty', '--message', 'Start'], {
      env: await readIdentity(repository, 'bench'),
    });
    const session = await openBoardSession(repository, { agent: async () => agent }, (problem) => {
      throw problem;
    });
    const numbers = Array.from({ length: taskCount }, (_, at) => at);
    await session.add(
      numbers.map((at) => ({
        id: `t${at}`,
        text: `Task number ${at}`,
        after: at % 3 === 2 ? [`t${at - 2}`] : [],
        paths: at % 50 === 0 ? [`src/folder-${at % 20}`] : [pathOf(at), pathOf(7 * at)],
      })),
    );
    await agent.queue('plain').addAll(numbers.map((at) => `Task number ${at}`));
    const othersBoard = new Board(session.board.name, { agent: async () => other });
    await leaveTraces(
      othersBoard,
      numbers.slice(0, 50).map((at) => pathOf(3 * at)),
    );
    for (let at = 0; at < heldCount; at++) await session.take({});
    const plain = new Board('plain', { agent: async () => agent });
    const times = { plain: [] as number[], claim: [] as number[], take: [] as number[] };
    async function measure<Result>(
      name: keyof typeof times,
      claim: () => Promise<Result | undefined>,
    ): Promise<Result> {
      const startMs = performance.now();
      const result = await claim();
      times[name].push(performance.now() - startMs);
      if (result === undefined) throw new Error(`The ${name} found no ready task.`);
      return result;
    }
    for (let at = 0; at < claimCount; at++) {
      await (await measure('plain', () => TaskLease.claim(plain, {}))).end('finish', {});
      await (await measure('claim', () => TaskLease.claim(session.board, { stage: 'work' }))).end(
        'finish',
        {},
      );
      await session.giveBack((await measure('take', () => session.take({}))).id, {});
    }
    await session.close();
    const [plainMs, claimMs, takeMs] = [medianOf(times.plain), medianOf(times.claim), medianOf(times.take)];
    const takeP95Ms = times.take.toSorted((a, b) => a - b)[Math.floor(0.95 * claimCount)]!;
    const figures = {
      plainMs,
      claimMs,
      takeMs,
      takeP95Ms,
      claimToPlain: claimMs / plainMs,
      takeToPlain: takeMs / plainMs,
      load: loadavg()[0]!,
    };
    return {
      bench: 'board',
      machine: describeMachine(),
      figures: Object.fromEntries(Object.entries(figures).map(([name, value]) => [name, round(value)])),
      goals: [atMost('median take_task with traces and git, ms', takeMs, medianMsMax)],
    };
  } finally {
    for (const agent of agents) agent.close();
    await Promise.all(nodes.map((node) => node.kill()));
    rmSync(folder, { recursive: true, force: true });
  }
}
