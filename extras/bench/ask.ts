/**
 * `bench ask`: what ampmesh adds to a lookup and to a labelled item. The requester, an LLM agent and a shared folder are each on their own node,
 * and the mock LLM answers at once. With `--release`, a mesh of another release takes turns with this one.
 */
import { loadavg } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { medianOf } from '../../analysis/statistics.ts';
import { listReleases, type Release, startMesh, withLookupLlm } from './lookup-mesh.ts';
import { createMessageCounter } from './message-counter.ts';
import { atMost, type BenchReport, describeMachine, readCpuMs, round, skippedGoal } from './report.ts';

export interface AskBenchInit {
  /** A clone of another release with its dependencies, or its installed package. */
  readonly release?: string | undefined;
  readonly roundCount?: number;
  readonly roundSize?: number;
  readonly warmUpCount?: number;
  readonly progress?: ((line: string) => void) | undefined;
}

const medianMsMax = 150;
/** The other release is meant to be the previous one. Nothing may cost over a tenth more than it did there. */
const shareMax = 1.1;
const itemsPerLookup = 10;
/** Receipts follow an answer within this time. */
const settleMs = 300;

export async function runAskBench(init: AskBenchInit): Promise<BenchReport> {
  const { roundCount = 5, roundSize = 20, warmUpCount = 100, progress } = init;
  const releases = await listReleases(init.release);
  const times = await timeLookups(releases, { roundCount, roundSize, warmUpCount, progress });
  const results = [];
  for (const [at, release] of releases.entries())
    results.push({ ...times[at]!, ...(await countMessages(release, roundSize)) });
  const [own, other] = [results[0]!, results[1]];
  const shares = [
    ['median latency', 'medianMs', shareMax],
    ['CPU time', 'cpuMsPerLookup', shareMax],
    ['CPU time of a labelled item', 'cpuMsPerItem', shareMax],
    ['messages', 'messagesPerLookup', shareMax],
  ] as const;
  const ofRelease = Object.entries(other ?? {}).map(([name, value]) => [
    `release${name[0]!.toUpperCase()}${name.slice(1)}`,
    value,
  ]);
  return {
    bench: 'ask',
    machine: describeMachine(),
    figures: {
      ...own,
      ...Object.fromEntries(ofRelease),
      lookupCount: roundCount * roundSize,
      loadAverage: round(loadavg()[0]!),
    },
    goals: [
      atMost('median latency of a lookup, ms', own.medianMs, medianMsMax),
      ...shares.map(([what, figure, max]) => {
        const name = `${what}, as a share of the other release`;
        return other === undefined
          ? skippedGoal(name, `<= ${max}`, 'no --release was given')
          : atMost(name, round(own[figure] / other[figure]), max);
      }),
    ],
  };
}

function timeLookups(releases: readonly Release[], init: Required<Omit<AskBenchInit, 'release'>>) {
  const { roundCount, roundSize, warmUpCount, progress } = init;
  return withLookupLlm(async (llm, folder, endings) => {
    const meshes = [];
    for (const [at, one] of releases.entries()) {
      progress?.(`starting three nodes of ${one.command}`);
      const mesh = await startMesh(one, join(folder, `mesh-${at}`), llm.url, endings);
      for (let turn = 0; turn < warmUpCount; turn++) await mesh.lookUp(turn);
      meshes.push({ ...mesh, timesMs: [] as number[], cpuMs: 0, callCount: 0 });
    }
    for (let at = 0; at < roundCount; at++)
      for (const mesh of meshes) {
        // A round's CPU time includes the work that follows its answers, such as receipts.
        const [callsBefore, cpuBeforeMs] = [llm.calls.length, readCpuMs(mesh.pids)];
        for (let turn = 0; turn < roundSize; turn++)
          mesh.timesMs.push((await mesh.lookUp(warmUpCount + mesh.timesMs.length)).timeMs);
        await sleep(settleMs);
        mesh.cpuMs += readCpuMs(mesh.pids) - cpuBeforeMs;
        mesh.callCount += llm.calls.length - callsBefore;
      }
    const itemCpuMs: number[] = [];
    for (const { prepareLabelling, pids } of meshes) {
      const [label, count] = [await prepareLabelling(), roundSize * itemsPerLookup];
      await label(count, 0);
      await sleep(settleMs);
      const cpuBeforeMs = readCpuMs(pids);
      await label(count, 1);
      await sleep(settleMs);
      itemCpuMs.push((readCpuMs(pids) - cpuBeforeMs) / count);
    }
    return meshes.map(({ timesMs, cpuMs, callCount }, at) => ({
      cpuMsPerItem: round(itemCpuMs[at]!),
      medianMs: round(medianOf(timesMs)),
      p90Ms: round(timesMs.toSorted((a, b) => a - b)[Math.floor(0.9 * timesMs.length)]!),
      cpuMsPerLookup: round(cpuMs / timesMs.length),
      llmCallsPerLookup: round(callCount / timesMs.length),
    }));
  });
}

/** Uses a mesh of its own, because the proxies cost CPU time. */
function countMessages(release: Release, lookupCount: number) {
  return withLookupLlm(async (llm, folder, endings) => {
    const { counts, proxy } = createMessageCounter(endings);
    const { lookUp } = await startMesh(release, folder, llm.url, endings, [], proxy);
    await lookUp(0);
    await sleep(settleMs);
    const before = { ...counts };
    for (let turn = 1; turn <= lookupCount; turn++) await lookUp(turn);
    await sleep(settleMs);
    return {
      messagesPerLookup: round((counts.all - before.all) / lookupCount),
      signedMessagesPerLookup: round((counts.signed - before.signed) / lookupCount),
    };
  });
}
