/**
 * The sequential baseline of a job: the same modules and work times, each run once in order. A module sees only earlier
 * contributions, and concerns are not answered.
 */
import { sleep } from '../../client/connection/index.ts';
import type { GivenFile, ReceivedContribution, WorkModule } from './work/work.ts';

export interface SequentialRun {
  readonly contributions: readonly ReceivedContribution[];
  readonly durationMs: number;
}

/** Run the modules in the given order. */
export async function runSequentially(
  modules: readonly WorkModule[],
  told: { intent: string; attachments?: readonly GivenFile[]; pace?: number },
): Promise<SequentialRun> {
  const startedAt = performance.now();
  const contributions: ReceivedContribution[] = [];
  for (const module of modules) {
    await sleep((module.workMs ?? 0) * (told.pace ?? 1));
    const made = module.work({
      intent: told.intent,
      attachments: told.attachments ?? [],
      contributions,
      concerns: [],
    });
    contributions.push({ ...made, id: `${contributions.length + 1}`, from: module.name });
  }
  return { contributions, durationMs: performance.now() - startedAt };
}
