/**
 * `bench ask`: the latency that ampmesh adds to a lookup. The requester, an LLM agent and a shared folder are each on their
 * own node, and the mock LLM answers at once. With `--release`, a mesh of another release takes turns with this one.
 */
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { loadavg, tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { medianOf } from '../../analysis/statistics.ts';
import { AmpError } from '../../protocol/errors.ts';
import { ownRelease, type Release, startLookupLlm, startMesh } from './lookup-mesh.ts';
import { atMost, type BenchReport, describeMachine, round, skippedGoal } from './report.ts';

export interface AskBenchInit {
  /** A clone of another release with its dependencies, or its installed package. */
  readonly release?: string | undefined;
  readonly lookupCount?: number;
  readonly warmUpCount?: number;
  readonly progress?: ((line: string) => void) | undefined;
}

const medianMsMax = 150;

export async function runAskBench({
  release,
  lookupCount = 40,
  warmUpCount = 20,
  progress,
}: AskBenchInit): Promise<BenchReport> {
  const releases = release === undefined ? [ownRelease] : [ownRelease, await loadRelease(resolve(release))];
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-bench-ask-'));
  const endings: (() => unknown)[] = [() => rmSync(folder, { recursive: true, force: true, maxRetries: 3 })];
  try {
    const llm = await startLookupLlm();
    endings.push(llm.stop);
    const meshes = [];
    for (const [at, one] of releases.entries()) {
      progress?.(`starting three nodes of ${one.command}`);
      const { lookUp } = await startMesh(one, join(folder, `mesh-${at}`), llm.url, endings);
      meshes.push({ lookUp, timesMs: [] as number[], cpuMs: 0, callCount: 0 });
    }
    for (let turn = 0; turn < warmUpCount + lookupCount; turn++)
      for (const mesh of meshes) {
        const callsBefore = llm.calls.length;
        const { timeMs, cpuMs } = await mesh.lookUp(turn);
        if (turn < warmUpCount) continue;
        mesh.timesMs.push(timeMs);
        mesh.cpuMs += cpuMs;
        mesh.callCount += llm.calls.length - callsBefore;
      }
    const [current, other] = meshes.map(({ timesMs, cpuMs, callCount }) => ({
      medianMs: round(medianOf(timesMs)),
      p90Ms: round(timesMs.toSorted((a, b) => a - b)[Math.floor(0.9 * timesMs.length)]!),
      cpuMsPerLookup: round(cpuMs / timesMs.length),
      llmCallsPerLookup: round(callCount / timesMs.length),
    }));
    const ratioName = 'median latency, as a share of the other release';
    return {
      bench: 'ask',
      machine: describeMachine(),
      figures: {
        ...current!,
        ...(other && {
          releaseMedianMs: other.medianMs,
          releaseP90Ms: other.p90Ms,
          releaseCpuMsPerLookup: other.cpuMsPerLookup,
          releaseLlmCallsPerLookup: other.llmCallsPerLookup,
        }),
        lookupCount,
        loadAverage: round(loadavg()[0]!),
      },
      goals: [
        atMost('median latency of a lookup, ms', current!.medianMs, medianMsMax),
        other === undefined
          ? skippedGoal(ratioName, '<= 1', 'no --release was given')
          : atMost(ratioName, round(current!.medianMs / other.medianMs), 1),
      ],
    };
  } finally {
    for (const end of endings.reverse()) await end();
  }
}

async function loadRelease(folder: string): Promise<Release> {
  const [manifest, command] = [join(folder, 'package.json'), join(folder, 'cli/ampmesh.js')];
  const entry: unknown =
    existsSync(command) &&
    existsSync(manifest) &&
    JSON.parse(readFileSync(manifest, 'utf8')).exports?.['./client'];
  if (typeof entry !== 'string')
    throw new AmpError(
      'AMP-1502',
      `--release must name a clone or an installed package of ampmesh, and ${folder} is neither.`,
    );
  // Yjs warns when it is loaded twice, but the two releases share no document.
  Reflect.deleteProperty(globalThis, '__ $YJS$ __');
  return { command, client: await import(pathToFileURL(join(folder, entry)).href) };
}
