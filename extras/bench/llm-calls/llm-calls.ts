/** `bench llm-calls`: the CPU time of a warm call to a shared model, beside another release, LiteLLM and sglang-router. */
import { mkdtempSync, rmSync } from 'node:fs';
import { loadavg, tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { medianOf } from '../../../analysis/statistics.ts';
import { type Endings, requireLoopbackOnly } from '../parties.ts';
import { listReleases } from '../releases.ts';
import { atMost, type BenchReport, describeMachine, readCpuMs, round, skippedGoal } from '../report.ts';
import type { CallKind } from './make-calls.ts';
import { plainModel, startMockServer } from './mock-server.ts';
import { type CallPath, startGatewayPaths, startMeshPaths } from './start-paths.ts';

export interface LlmCallsBenchInit {
  /** A virtual environment of Python with the packages `litellm[proxy]` and `sglang-router`. */
  readonly data?: string | undefined;
  readonly release?: string | undefined;
  /** The kinds of calls, separated by commas. */
  readonly part?: string | undefined;
  readonly size?: string | undefined;
  readonly progress?: ((line: string) => void) | undefined;
}

const concurrency = 64;
/** A round has `count` calls, and the warming rounds are not measured. Streams cost far more, so they get fewer calls. */
const plans = {
  withJit: {
    whole: { count: 640, warmingCount: 3, roundCount: 3 },
    streamed: { count: 64, warmingCount: 1, roundCount: 1 },
  },
  withoutJit: {
    whole: { count: 192, warmingCount: 1, roundCount: 3 },
    streamed: { count: 64, warmingCount: 0, roundCount: 1 },
  },
  tiny: { count: 16, warmingCount: 0, roundCount: 1 },
};

const goalRows = [
  [
    '`self.llm` in TypeScript, as a share of the other release',
    'typescript.llm',
    'other.typescript.llm',
    0.667,
  ],
  ['The model client in TypeScript, likewise', 'typescript.whole', 'other.typescript.whole', 0.667],
  ['`llm` in Python, likewise', 'python.llm', 'other.python.llm', 0.667],
  ['The model client in Python, likewise', 'python.whole', 'other.python.whole', 0.667],
  ['The nodes, as a share of LiteLLM', 'nodes.whole', 'litellm.whole', 0.1],
] as const;

export async function runLlmCallsBench(init: LlmCallsBenchInit): Promise<BenchReport> {
  const { data, release, size } = init;
  if (data !== undefined) requireLoopbackOnly('LiteLLM');
  await listReleases(release);

  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-bench-'));
  const endings: Endings = [() => rmSync(folder, { recursive: true, force: true, maxRetries: 3 })];
  let figures: Record<string, number>;

  try {
    const tokenMs = size === 'tiny' ? 1 : 25;
    const server = await startMockServer(endings, tokenMs);
    const plainServer = await startMockServer(endings, tokenMs, plainModel);
    const parts = { endings, folder, server, plainServer };
    const paths = {
      ...(await startMeshPaths(parts)),
      ...(data && (await startGatewayPaths(parts, resolve(data)))),
    };
    for (const [name, path] of Object.entries(release ? await startMeshPaths(parts, resolve(release)) : {})) {
      paths[`other.${name}`] = path;
    }
    figures = await measurePaths(paths, init);
  } finally {
    for (const end of endings.reverse()) await end();
  }

  const goals = goalRows.map(([name, own, other, bound]) => {
    const share = figures[`${own}.cpuMs`]! / figures[`${other}.cpuMs`]!;
    return Number.isNaN(share)
      ? skippedGoal(name, `<= ${bound}`, 'it needs --release, --data or Python with the package openai')
      : atMost(name, round(share), bound);
  });
  figures.loadAverage = round(loadavg()[0]!);
  return { bench: 'llm-calls', machine: describeMachine(), figures, goals };
}

/** The paths take turns, so that other load affects them alike. */
async function measurePaths(paths: Record<string, CallPath>, { part, size, progress }: LlmCallsBenchInit) {
  function planOf({ hasJit }: CallPath, kind: CallKind) {
    if (size === 'tiny') return plans.tiny;
    const { whole, streamed } = hasJit ? plans.withJit : plans.withoutJit;
    return kind === 'streamed' || kind === 'collected' ? streamed : whole;
  }
  const cases = Object.entries(paths).flatMap(([name, path]) =>
    path.kinds
      .filter((kind) => part?.split(',').includes(kind) ?? true)
      .map((kind) => ({
        name: `${name}.${kind}`,
        path,
        kind,
        timesMs: [] as number[],
        ...planOf(path, kind),
      })),
  );

  // All plans end with the same round.
  const lastRounds = Math.max(...cases.map(({ warmingCount, roundCount }) => warmingCount + roundCount));
  for (let leftCount = lastRounds; leftCount > 0; leftCount--) {
    for (const { name, path, kind, timesMs, count, warmingCount, roundCount } of cases) {
      if (leftCount > warmingCount + roundCount) continue;

      const beforeMs = readCpuMs(path.pids);
      await path.run({ kind, count, concurrency });
      const cpuMs = (readCpuMs(path.pids) - beforeMs) / count;

      progress?.(`${name}: ${round(cpuMs)} ms`);
      if (leftCount <= roundCount) timesMs.push(cpuMs);
    }
  }
  return Object.fromEntries(cases.map(({ name, timesMs }) => [`${name}.cpuMs`, round(medianOf(timesMs))]));
}
