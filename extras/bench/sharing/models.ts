/** `bench models`: what a shared model costs against a direct call and LiteLLM's proxy, and how well calls are scheduled. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { loadavg } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { medianOf, sum } from '../../../analysis/statistics.ts';
import { openSecrets } from '../../../apps/llm/agent-file/read-agent-file.ts';
import { createModelShareKind } from '../../../apps/llm/sharing/model-share.ts';
import { fetchModels } from '../../../client/models/index.ts';
import { readView } from '../../../node/local/node-client.ts';
import { modelHeaders } from '../../../protocol/models/shared-models.ts';
import {
  atLeast,
  atMost,
  type BenchPart,
  type BenchReport,
  describeMachine,
  round,
  skippedGoal,
} from '../report.ts';
import { type BenchMesh, type SharingBenchInit, startBenchMesh, waitUntil } from './bench-mesh.ts';
import { closeConnections, openStream, startPacedServer, type Target, timeStream } from './paced-server.ts';

const sizes = {
  normal: {
    callCount: 200,
    streamCount: 100,
    streamTokens: 500,
    stallMs: 10_000,
    floodCount: 1_000,
    windowMs: 15_000,
  },
  tiny: { callCount: 3, streamCount: 3, streamTokens: 5, stallMs: 200, floodCount: 40, windowMs: 700 },
};
type Size = (typeof sizes)['normal'];
/** 50 tokens a second, as one user gets from a GPU. */
const tokenMs = 20;
/** A call takes 0.5 s at a fast server. */
const [callTokens, slots] = [25, 2];

export async function runModelsBench({ size, progress }: SharingBenchInit): Promise<BenchReport> {
  const mesh = await startBenchMesh();
  mesh.atEnd(closeConnections);
  try {
    const parts: BenchPart[] = [];
    for (const measure of [measureOverhead, measureSlowReader, measureScheduling]) {
      progress?.(`part ${parts.length + 1} of 3`);
      parts.push(await measure(mesh, sizes[size === 'tiny' ? 'tiny' : 'normal']));
    }
    const figures = Object.assign({}, ...parts.map((part) => part.figures), {
      loadAverage: round(loadavg()[0]!),
    });
    return {
      bench: 'models',
      machine: describeMachine(),
      figures,
      goals: parts.flatMap((part) => part.goals),
    };
  } finally {
    await mesh.stop();
  }
}

export const targetOf = ({ near }: BenchMesh, key = near.agentToken): Target => ({
  url: `${near.httpUrl}/v1`,
  key,
});
const listAt = (mesh: BenchMesh, model: string) =>
  fetchModels({ baseURL: targetOf(mesh).url, apiKey: targetOf(mesh).key }, { wantsLoad: true }).then((all) =>
    all.filter(({ name }) => name === model),
  );

export async function shareServers(
  mesh: BenchMesh,
  model: string,
  paces: readonly number[],
  concurrency: number,
  token?: string,
) {
  const servers = await Promise.all(paces.map((pace) => startPacedServer(model, pace, token)));
  for (const [at, { url, stop }] of servers.entries()) {
    mesh.atEnd(stop);
    mesh.share(createModelShareKind(`${model}-${at}`, { url, concurrency }, openSecrets('bench')));
  }
  await waitUntil(`the model ${model}`, async () => (await listAt(mesh, model)).length === paces.length);
  return servers;
}

/** The ways take turns, so that a change of the machine's load hits all. */
async function measureOverhead(
  mesh: BenchMesh,
  { callCount, streamCount, streamTokens }: Size,
): Promise<BenchPart> {
  const { url } = (await shareServers(mesh, 'paced', [tokenMs], streamCount))[0]!;
  const proxy = await startLiteLlm(mesh, url);
  await teachRouter(mesh, callCount);
  const targets = [
    { url, key: 'none' },
    targetOf(mesh),
    targetOf(mesh),
    ...(proxy === undefined ? [] : [proxy]),
  ];
  const ways = targets.map((target, at) => ({
    target,
    model: at === 2 ? 'ampmesh:auto' : 'paced',
    firstMs: [] as number[],
    rates: [] as number[],
  }));
  for (let turn = -callCount; turn < callCount; turn += 1)
    for (const { target, model, firstMs } of ways) {
      const ms = await timeStream(target, model, 1);
      if (turn >= 0) firstMs.push(ms);
    }
  for (const { target, model, rates } of ways) {
    const startedAtMs = performance.now();
    await Promise.all(Array.from({ length: streamCount }, () => timeStream(target, model, streamTokens)));
    rates.push((streamCount * streamTokens * 1_000) / (performance.now() - startedAtMs));
  }
  const [direct, own, routed, other] = ways.map(({ firstMs, rates }) => ({
    ms: medianOf(firstMs),
    rate: rates[0]!,
  }));
  const addedMs = round(own!.ms - direct!.ms);
  const routedMs = round(routed!.ms - direct!.ms);
  const routedName = 'added time of ampmesh:auto, against LiteLLM’s';
  const name = 'added time to the first token, against LiteLLM’s';
  return {
    figures: {
      directFirstTokenMs: round(direct!.ms),
      addedFirstTokenMs: addedMs,
      routerAddedFirstTokenMs: routedMs,
      routerTokensPerSecond: round(routed!.rate),
      directTokensPerSecond: round(direct!.rate),
      tokensPerSecond: round(own!.rate),
      ...(other && {
        liteLlmAddedFirstTokenMs: round(other.ms - direct!.ms),
        liteLlmTokensPerSecond: round(other.rate),
      }),
    },
    goals: [
      other
        ? atMost(name, round(addedMs / (other.ms - direct!.ms)), 1)
        : skippedGoal(name, '<= 1', 'pip install "litellm[proxy]"'),
      other
        ? atMost(routedName, round(routedMs / (other.ms - direct!.ms)), 0.5)
        : skippedGoal(routedName, '<= 0.5', 'pip install "litellm[proxy]"'),
      atLeast(
        `token rate of ${streamCount} streams, against direct calls`,
        round(own!.rate / direct!.rate),
        0.9,
      ),
    ],
  };
}

/** Lets the router choose among three models, and gives it ratings to weigh. */
export async function teachRouter(mesh: BenchMesh, count: number): Promise<void> {
  for (const model of ['paced-b', 'paced-c']) await shareServers(mesh, model, [tokenMs], 100);
  const { node } = (await listAt(mesh, 'paced'))[0]!;
  const post = (path: string, body: object) =>
    readView(mesh.near, path, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(body),
    });
  writeFileSync(mesh.configOf('near'), JSON.stringify({ routerModels: [`*@${node}`] }));
  await post('/upkeep', { chore: 'reload' });
  for (let at = 0; at < count; at++) {
    const response = await openStream(targetOf(mesh), 'ampmesh:auto', 1);
    await once(response.resume(), 'end');
    await post('/v1/feedback', { id: response.headers[modelHeaders.completion], score: Number(at % 4 > 0) });
  }
}

/** One worker with its default settings, and without a database. */
async function startLiteLlm(mesh: BenchMesh, url: string): Promise<Target | undefined> {
  if (spawnSync('sh', ['-c', 'command -v litellm']).status !== 0) return undefined;
  const probe = createServer().listen(0, '127.0.0.1');
  await once(probe, 'listening');
  const { port } = probe.address() as AddressInfo;
  await once(probe.close(), 'close');
  const [config, key] = [join(mesh.folder, 'litellm.json'), 'sk-only-for-this-benchmark'];
  const params = { model: 'openai/paced', api_base: url, api_key: 'none' };
  const settings = {
    model_list: [{ model_name: 'paced', litellm_params: params }],
    general_settings: { master_key: key },
  };
  writeFileSync(config, JSON.stringify(settings));
  const child = spawn('litellm', ['--config', config, '--host', '127.0.0.1', '--port', String(port)], {
    stdio: 'ignore',
    // Without this, it downloads a price list.
    env: { ...process.env, LITELLM_LOCAL_MODEL_COST_MAP: 'True' },
  });
  mesh.atEnd(() => child.kill('SIGKILL'));
  const target = { url: `http://127.0.0.1:${port}/v1`, key };
  await waitUntil('LiteLLM', async () => (await timeStream(target, 'paced', 1)) > 0);
  return target;
}

/** The server offers gigabytes at once, and the client reads nothing. */
async function measureSlowReader(mesh: BenchMesh, { stallMs }: Size): Promise<BenchPart> {
  await shareServers(mesh, 'endless', [0], 1, 'word '.repeat(2_000));
  const measure = () => sum([mesh.near, mesh.far].map((node) => node.residentBytes())) / 2 ** 20;
  const before = measure();
  const response = await openStream(targetOf(mesh), 'endless', 1e6);
  await sleep(stallMs / 2);
  const filled = measure();
  await sleep(stallMs);
  const after = measure();
  response.destroy();
  return {
    figures: { slowReaderStartMiB: round(filled - before), slowReaderGrowthMiB: round(after - filled) },
    goals: [atMost('growth of both nodes while a reader stalls, MiB', round(after - filled), 2)],
  };
}

/** One person floods three servers. Meanwhile another calls, and then a server is killed. */
async function measureScheduling(mesh: BenchMesh, { floodCount, windowMs }: Size): Promise<BenchPart> {
  const paces = [tokenMs, tokenMs, 3 * tokenMs];
  const servers = await shareServers(mesh, 'pooled', paces, slots);
  const body = JSON.stringify({ name: 'other', may: ['ask'], expiresAt: Date.now() + 3_600_000 });
  const sent = { method: 'POST', headers: { 'content-type': 'application/json' }, body };
  const { token } = await readView<{ token: string }>(mesh.near, '/tokens', sent);
  const counts = { done: 0, failed: 0 };
  for (let count = 0; count < floodCount; count += 1)
    timeStream(targetOf(mesh), 'pooled', callTokens).then(
      () => counts.done++,
      () => counts.failed++,
    );
  await waitUntil('the flood', async () =>
    (await listAt(mesh, 'pooled')).every(
      ({ waiting = 0 }) => waiting + counts.done >= floodCount - 4 * slots,
    ),
  );
  const [doneBefore, startedAtMs] = [counts.done, performance.now()];
  await sleep(windowMs);
  const rate = ((counts.done - doneBefore) * 1_000) / (performance.now() - startedAtMs);
  const combined = sum(paces.map((pace) => (slots * 1_000) / (pace * callTokens)));

  const delaysMs: number[] = [];
  for (
    const endMs = performance.now() + windowMs / 2;
    performance.now() < endMs;
    await sleep(Math.random() * 500)
  )
    delaysMs.push(await timeStream(targetOf(mesh, token), 'pooled', callTokens));

  const begunCount = servers[0]!.state.runningCount;
  servers[0]!.stop();
  await sleep(windowMs / 2);
  const [delayMs, lostCount] = [Math.max(...delaysMs), Math.max(0, counts.failed - begunCount)];
  return {
    figures: {
      callsPerSecond: round(rate),
      combinedCallsPerSecond: round(combined),
      floodDelayMaxMs: round(delayMs),
      begunCallsAtKill: begunCount,
    },
    goals: [
      atLeast('throughput of three unequal servers, against their sum', round(rate / combined), 0.9),
      atMost(
        'longest delay of another person by the flood, in calls',
        round(delayMs / (tokenMs * callTokens)),
        1,
      ),
      atMost('waiting calls that failed when a server was killed', lostCount, 0),
    ],
  };
}
