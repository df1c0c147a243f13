/** Eight MCP clients on three nodes race for 200 tasks with dependencies and overlapping paths, under 20 `kill -9`. */
import { execFile, spawn } from 'node:child_process';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { findBoard } from '../../../apps/build/board/index.ts';
import { connectAgent, createAgentKey } from '../../../client.ts';
import type { TaskRecord } from '../../../protocol/queue/task-record.ts';
import { buildCommand } from '../../../scripts/build-command.ts';
import { RandomStream } from '../../../sim/clock/random.ts';
import { nodesAsProcesses, until } from '../../harness/nodes.ts';
import { untilRedundant } from '../../node/queues/stores.ts';
import { readFirstSeed } from '../../tiers.ts';
import { type McpClient, readTaken, startMcpClient } from './mcp-client.ts';
import { cloneRepository, createRepository, runGit } from './repositories.ts';

const taskCount = 200;
const clientCount = 8;
const killCount = 20;

/** Checks that the base has the predecessors, and appends to a file in each path, so that two holders would conflict. */
const script = `
set -e
git checkout --quiet --force --detach "$BASE"
for id in $AFTER; do test -e "landed/$id" || { echo "started before $id"; exit; }; done
mkdir -p landed && touch "landed/$ID"
for path in $PATHS; do
  case "$path" in */*) ;; *) path="$path/0" ;; esac
  mkdir -p "\${path%/*}" && echo "$ID" >> "$path"
done
git add --all && git -c user.name=Racer -c user.email=racer@example.org commit --quiet --message "$ID"`;

test('no task or path has two valid holders, none starts early, and all land', {
  timeout: 1_800_000,
}, async () => {
  const random = RandomStream.fromSeed(readFirstSeed(1));
  const mesh = nodesAsProcesses();
  const command = await buildCommand(join(mesh.folder, 'package'));
  for (let at = 0; at < 3; at++) await mesh.start({ command });
  const nodes = mesh.nodes.map(({ agentUrl: url, agentToken: token }) => ({ url, token }));
  const judge = await connectAgent({
    nodes,
    name: 'judge',
    key: await createAgentKey(),
    reconnectMs: 600_000,
  });
  await untilRedundant(judge, 3);
  const home = createRepository(mesh.folder);
  const queue = judge.queue((await findBoard(home)).name, { timeoutMs: 600_000 });
  await queue.configure({ leaseMs: 10_000 });
  const envAt = (at: number) => ({
    PATH: process.env.PATH!,
    HOME: mesh.folder,
    AMPMESH_HOME: join(mesh.folder, `home-${at}`),
    AMPMESH_NODE: nodes[at % 3]!.url,
    AMPMESH_TOKEN: nodes[at % 3]!.token,
  });
  const drawPath = () =>
    random.below(10) === 0 ? `d${random.below(6)}` : `d${random.below(6)}/${random.below(5)}`;
  const tasks = Array.from({ length: taskCount }, (_, at) => ({
    id: `t${at}`,
    text: `Task ${at}`,
    paths: [...new Set([drawPath(), drawPath()])],
    after: at > 0 && random.below(3) === 0 ? [`t${at - 1 - random.below(Math.min(at, 15))}`] : [],
  }));
  const clones = Array.from({ length: clientCount }, () => cloneRepository(home));
  const clients: McpClient[] = [];
  for (const [at, clone] of clones.entries()) clients.push(await startMcpClient(clone, envAt(at), command));
  expect(await clients[0]!.call('tasks', { add: tasks })).toContain('Added t199.');
  const lander = spawn(process.execPath, [command, 'land', '--test', 'true'], { cwd: home, env: envAt(0) });
  let log = '';
  for (const stream of [lander.stdout, lander.stderr]) stream.on('data', (text) => (log += text));
  let isOver = false;
  onTestFinished(async () => {
    isOver = true;
    lander.kill('SIGKILL');
    judge.close();
    await Promise.all(clients.map(({ client }) => client.close()));
    await mesh.stop();
  });

  const holders = new Map<string, number>();
  const broken: string[] = [];
  async function workOnce(at: number): Promise<void> {
    const { call } = clients[at]!;
    let text = await call('take_task', { wait: 3 });
    const held = /^You hold (t\d+)[.,]/.exec(text)?.[1];
    if (held !== undefined) text = await call('take_task', { id: held });
    const taken = readTaken(text);
    if (taken === undefined) return sleep(200);
    const claim = `${taken.id} ${taken.fencing}`;
    if ((holders.get(claim) ?? at) !== at) broken.push(`two clients won ${claim}`);
    holders.set(claim, at);
    const { paths, after } = tasks[Number(taken.id.slice(1))]!;
    const env = {
      ...envAt(at),
      ID: taken.id,
      BASE: taken.base,
      PATHS: paths.join(' '),
      AFTER: after.join(' '),
    };
    const { stdout } = await promisify(execFile)('sh', ['-c', script], { cwd: clones[at]!, env });
    if (stdout !== '') broken.push(`${taken.id} ${stdout}`);
    await call('update_task', { id: taken.id, action: 'hand_in' });
  }
  const racing = clones.map(async (_, at) => {
    // A call fails when its process is killed. The client then goes on with the next process.
    while (!isOver) await workOnce(at).catch(() => sleep(200));
  });
  const untilLanded = (count: number) =>
    until(async () => {
      expect(lander.exitCode, log).toBeNull();
      await sleep(300);
      return (await queue.stats()).done >= count;
    });
  for (let kill = 0; kill < killCount; kill++) {
    await untilLanded(5 + kill * 9);
    if (kill % 2 === 0) {
      const at = (kill / 2) % 3;
      await mesh.nodes[at]!.kill();
      await mesh.restart(at, { port: Number(new URL(nodes[at]!.url).port) });
    } else {
      const at = random.below(clientCount);
      clients[at]!.kill();
      // Every second client returns with a new identity, so its lease has to expire.
      const env = {
        ...envAt(at),
        ...(kill % 4 === 1 && { AMPMESH_HOME: join(mesh.folder, `new-home-${kill}`) }),
      };
      clients[at] = await startMcpClient(clones[at]!, env, command);
    }
  }
  await untilLanded(taskCount);
  isOver = true;
  await Promise.all(racing);

  const done = await Array.fromAsync(queue.list('done'));
  const landerName = done[0]!.attempts.at(-1)!.name;
  /** When a task had its paths: during each work attempt, and from its last one until it landed. */
  const listSpans = ({ attempts, endedAt }: TaskRecord) =>
    attempts
      .filter(({ name }) => name !== landerName)
      .map(
        ({ startedAt, endedAt: end }, at, all) =>
          [startedAt, at === all.length - 1 ? endedAt! : end] as const,
      );
  const overlap = (a: string, b: string) => `${a}/`.startsWith(`${b}/`) || `${b}/`.startsWith(`${a}/`);
  let pairCount = 0;
  for (const a of done) {
    if (a.attempts.some((attempt, at) => at > 0 && attempt.startedAt < a.attempts[at - 1]!.endedAt)) {
      broken.push(`${a.id} had two holders`);
    }
    for (const b of done) {
      if (a.after?.includes(b.id) && a.attempts[0]!.startedAt < b.endedAt!) {
        broken.push(`${a.id} began before ${b.id}`);
      }
      if (a.id <= b.id || !a.keys!.some((x) => b.keys!.some((y) => overlap(x, y)))) continue;
      pairCount += 1;
      if (listSpans(a).some(([from, to]) => listSpans(b).some(([start, end]) => from < end && start < to))) {
        broken.push(`${a.id} and ${b.id} shared a path: ${JSON.stringify([a.attempts, b.attempts])}`);
      }
    }
  }
  expect(broken).toEqual([]);
  expect(log).not.toContain('reopened');
  await until(() => runGit(home, 'rev-list', '--count', 'main..integration') === String(taskCount));
  expect(runGit(home, 'log', '--format=%s', 'main..integration').split('\n').sort()).toEqual(
    tasks.map(({ id }) => id).sort(),
  );
  const expiredCount = done.flatMap(({ attempts }) => attempts.filter(({ end }) => end === 'silent')).length;
  console.log(
    `${done.length} landed; ${killCount} kills; ${holders.size} claims; ${expiredCount} expired leases; ${pairCount} overlapping pairs`,
  );
});
