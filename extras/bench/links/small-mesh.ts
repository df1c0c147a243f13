/**
 * A mesh of real node processes whose links have a delay, and the same mesh in the simulator: what its nodes send at rest,
 * and what a question costs.
 */
import { execFileSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { medianOf } from '../../../analysis/statistics.ts';
import { sleep } from '../../../client/connection/index.ts';
import type { Agent, NodeAddress } from '../../../client.ts';
import { beaconIntervalMs, longIntervalFactor } from '../../../discovery/presence.ts';
import { type NodeProcess, spawnNode } from '../../../node/local/spawn-node.ts';
import { startSlowLine } from '../../../sim/live/slow-line.ts';
import { addressOfPlace } from '../../../sim/programs/virtual-network.ts';
import { runVirtually } from '../../../testing/virtual-world.ts';
import { ownRelease, type Release } from '../lookup-mesh.ts';
import type { Endings } from './with-nodes.ts';

export interface SmallMeshInit {
  readonly nodeCount: number;
  /** How long the idle traffic is counted. @default the time in which each node renews its lease once */
  readonly idleMs?: number;
  readonly progress?: ((line: string) => void) | undefined;
}

/** Long enough that the time on the links exceeds the time on a CPU. */
const roundTripMs = 400;
/** The nodes have joined when their traffic first falls this low. On two cores, 32 nodes need over two minutes for it. */
const settling = { msMin: 20_000, msMax: 180_000, stepMs: 5_000, bytesPerSecond: 5_000 };
const idleSteps = 6;
const questionCount = 3;
const questionEveryMs = 6_000;

export async function measureRealMesh(
  release: Release,
  init: SmallMeshInit,
  folder: string,
  endings: Endings,
) {
  const { nodes, readBytes } = await startMesh(release, init, folder, endings);
  const addresses = nodes.map(({ agentUrl: url, agentToken: token }) => ({ url, token }));
  return measureCost(release, init, addresses, readBytes, endings);
}

/** How soon the others notice a killed node, and then a silent one. */
export async function measureLosses(release: Release, init: SmallMeshInit, folder: string, endings: Endings) {
  const { nodes, readBytes } = await startMesh(release, init, folder, endings);
  await settle(readBytes, init.nodeCount);
  const killNoticedMs = await timeNoticeMs(nodes, 'SIGKILL');
  await sleep(4 * beaconIntervalMs(init.nodeCount));
  // A stopped process closes no connection, like a machine that loses power.
  return { killNoticedMs, silenceNoticedMs: await timeNoticeMs(nodes, 'SIGSTOP') };
}

/**
 * The bootstrap node starts last, so that all join at once. Every arrival makes all nodes send heartbeats, which would
 * take the CPU from those that are still starting.
 */
async function startMesh({ command }: Release, init: SmallMeshInit, folder: string, endings: Endings) {
  // The ports lie below the ephemeral range, so that no outgoing connection takes one before its node has started.
  const base = randomInt(10_000, 30_000);
  const places: { readonly port: number; readonly linePort: number }[] = [];
  for (let port = base; port < base + init.nodeCount; port++) {
    const line = await startSlowLine(port, { bytesPerSecond: 1e9, roundTripMs });
    endings.push(line.stop);
    places.push({ port, linePort: line.port });
  }
  const addressOf = (port: number) => `/ip4/127.0.0.1/tcp/${port}`;
  const [first, ...waiting] = places;
  const start = ({ port, linePort }: (typeof places)[number]) =>
    spawnNode({
      ...{ name: `n${port}`, data: join(folder, `n${port}`), mesh: 'links', command },
      bootstrap: port === base ? [] : [addressOf(first!.linePort)],
      flags: ['--listen', addressOf(port), '--announce', addressOf(linePort)],
    });
  const nodes: NodeProcess[] = [];
  while (waiting.length > 0)
    nodes.push(...(await Promise.all(waiting.splice(0, availableParallelism()).map(start))));
  nodes.unshift(await start(first!));
  init.progress?.(`${nodes.length} nodes have started`);
  const ports = places.flatMap(({ port, linePort }) => [port, linePort]);
  // Every byte passes twice: to the line, and from it.
  return { nodes, readBytes: () => readSentBytes(ports) / 2 };
}

export function simulateMesh(init: SmallMeshInit) {
  const link = { latency: { kind: 'constant', ms: roundTripMs / 2 } } as const;
  return runVirtually(
    { nodes: init.nodeCount, seed: 1, timeLimitMs: 3_600_000, link, connections: {}, index: 'auto' },
    async ({ world }) => {
      const addresses = world.places.map(({ index }) => world.boot(index) && addressOfPlace(index));
      function readBytes(): number {
        world.connections!.chargeKeepAlive();
        return world.connections!.sentBytes.reduce((sum, bytes) => sum + bytes, 0);
      }
      return measureCost(ownRelease, init, addresses, readBytes, []);
    },
  );
}

/** Each node has one agent. For the questions, three of them get an LLM that answers at once. */
async function measureCost(
  { client }: Release,
  { nodeCount, idleMs = longIntervalFactor * beaconIntervalMs(nodeCount), progress }: SmallMeshInit,
  nodes: readonly NodeAddress[],
  readBytes: () => number,
  endings: Endings,
) {
  const agents: Agent[] = [];
  const textOf = (at: number) => `Answers questions about the stock of warehouse ${at}`;
  for (const [at, node] of nodes.entries()) {
    const [key, capabilities] = [await client.createAgentKey(), [{ text: textOf(at) }]];
    const agent = await client.connectAgent({ nodes: [node], name: `a${at}`, key, capabilities });
    endings.push(() => agent.close());
    agents.push(agent);
  }
  await settle(readBytes, nodeCount);
  progress?.('The nodes have joined');
  let idleBytesPerMs = 0;
  for (let step = 0; step < idleSteps; step++) {
    const rate = await measureRate(readBytes, idleMs / idleSteps);
    idleBytesPerMs += rate / idleSteps;
    progress?.(`An idle node sends ${Math.round((1_000 * rate) / nodeCount)} bytes per second`);
  }

  const models = [{ name: 'instant', call: async () => ({ text: 'Seven.', tokenCount: 2 }) }];
  for (const at of [1, 2, 3]) endings.push(client.serveModel(agents[at]!, { can: textOf(at), models }));
  const [bytes, roundTrips]: [number[], number[]] = [[], []];
  for (let at = 0; at <= questionCount; at++) {
    const [before, startedAtMs] = [readBytes(), Date.now()];
    await client.ask(agents[0]!, { query: `How much stock of item ${at} has warehouse 2?` });
    roundTrips.push((Date.now() - startedAtMs) / roundTripMs);
    await sleep(questionEveryMs);
    bytes.push(readBytes() - before - idleBytesPerMs * (Date.now() - startedAtMs));
    progress?.(`Question ${at + 1}: ${roundTrips[at]} round trips, ${Math.round(bytes[at]!)} bytes`);
  }
  return {
    idleBytesPerSecond: (1_000 * idleBytesPerMs) / nodeCount,
    // The first question opens streams.
    questionBytes: medianOf(bytes.slice(1)),
    questionRoundTrips: medianOf(roundTrips.slice(1)),
  };
}

async function measureRate(readBytes: () => number, forMs: number): Promise<number> {
  const [before, startedAtMs] = [readBytes(), Date.now()];
  await sleep(forMs);
  return (readBytes() - before) / (Date.now() - startedAtMs);
}

/** A release whose idle nodes send more than the limit gets the longest time. */
async function settle(readBytes: () => number, nodeCount: number): Promise<void> {
  const endsAtMs = Date.now() + settling.msMax;
  await sleep(settling.msMin);
  while (Date.now() < endsAtMs)
    if ((1_000 * (await measureRate(readBytes, settling.stepMs))) / nodeCount < settling.bytesPerSecond)
      return;
}

/** What the open sockets at these ports have sent, with 66 bytes of headers for each segment. It needs Linux's `ss`. */
function readSentBytes(ports: readonly number[]): number {
  const filter = ports.map((port) => `sport = :${port} or dport = :${port}`).join(' or ');
  const text = execFileSync('ss', ['-tinH', filter], { encoding: 'utf8', maxBuffer: 2 ** 26 });
  const sum = (field: string) =>
    [...text.matchAll(new RegExp(`\\s${field}:(\\d+)`, 'g'))].reduce(
      (total, [, count]) => total + Number(count),
      0,
    );
  return sum('bytes_sent') + 66 * sum('segs_out');
}

/** Signals the last node, and returns the median time until others log it as down. The log gathers for a second. */
async function timeNoticeMs(nodes: NodeProcess[], signal: NodeJS.Signals): Promise<number> {
  const lost = nodes.pop()!;
  const follow = ({ httpUrl, token }: NodeProcess) =>
    fetch(`${httpUrl}/events?follow&limit=1`, {
      headers: { authorization: `Bearer ${token}` },
      signal: AbortSignal.timeout(60_000),
    });
  const streams = await Promise.all(nodes.slice(0, 3).map(follow));
  const lostAtMs = Date.now();
  lost.process.kill(signal);
  async function watch({ body }: Response): Promise<number> {
    let text = '';
    for await (const chunk of body!.pipeThrough(new TextDecoderStream())) {
      const lines = (text + chunk).split('\n');
      text = lines.pop()!;
      const line = lines.find((one) => /"nodes?-down"/.test(one) && one.includes(lost.did));
      if (line !== undefined) return JSON.parse(line.slice(line.indexOf('{'))).atMs - lostAtMs;
    }
    throw new Error('The event stream has ended.');
  }
  return medianOf(await Promise.all(streams.map(watch)));
}
