/** Runs a file of defined agents as a scenario, in either language. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished, vi } from 'vitest';
import type { CallModel } from '../../../sim/llm/index.ts';
import { type PeersScenario, runPeers } from '../../../sim/peers/index.ts';
import { openScenario } from '../../../sim/scenario/built-in.ts';
import type { RunResult } from '../../../sim/scenario/model.ts';
import { planRuns } from '../../../sim/scenario/run-task.ts';
import { runTasks } from '../../../sim/scenario/runner.ts';
import { openSharedVenv } from '../../python/venv.ts';

export type Language = 'ts' | 'py';

/** @param keys further keys of the scenario */
export async function runStudy(
  language: Language,
  code: string,
  keys: Partial<PeersScenario> = {},
  callModel?: CallModel,
): Promise<RunResult> {
  if (language === 'py') vi.stubEnv('VIRTUAL_ENV', (await openSharedVenv()).folder);
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-study-'));
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(folder, { recursive: true });
  });

  const program = join(folder, `agents.${language}`);
  const phases = { bootMs: 1_000, runMs: 15_000, settleMs: 0 };
  const network = { latency: { kind: 'uniform', minMs: 1, maxMs: 20 } } as const;
  const scenario = { peers: 3, network, phases, program, ...keys };
  writeFileSync(program, code);
  // Only a run in a thread of its own can wait for an LLM, and that takes seconds to start.
  if (scenario.languageModels === undefined) return runPeers(scenario, 1).result;

  const file = { name: 'study', question: '?', model: 'peers', ...scenario };
  writeFileSync(join(folder, 'study.yaml'), JSON.stringify(file));
  const tasks = planRuns(openScenario(join(folder, 'study.yaml')), {}, [1]);
  const [run] = await runTasks(tasks, callModel ? { callModel } : {});
  return run!.result;
}
