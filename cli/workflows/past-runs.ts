/**
 * The user's local history of finished workflow runs, one file per run. It records what each pattern cost and which
 * plans succeeded.
 */

import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { checkFlow, type FlowShown, type FlowStep, type WrittenFlow } from '../../apps/workflows/index.ts';
import { homeFolder } from '../../node/local/home-folder.ts';
import { writePrivateFile } from '../../node/local/private-file.ts';
import { readLine } from '../../protocol/raft/index.ts';
import { note } from '../terminal/screen.ts';

const pastRunForm = z.object({
  format: z.literal(1),
  at: z.number(),
  isComplete: z.boolean(),
  pattern: z.string(),
  spent: z.object({ cost: z.number(), tokens: z.number(), tasks: z.number() }),

  /** Set only for a workflow that states its goal. */
  plan: z.object({ goal: z.string(), flow: z.custom<WrittenFlow>() }).optional(),
});
export type PastRun = z.infer<typeof pastRunForm>;

const folder = () => homeFolder('flows');

export function recordRun({ id, end, order, spent, task, standing }: FlowShown): void {
  if (end === 'cancelled' || standing !== undefined) return;
  const { goal, name, must, ...flow } = order.flow;
  const run: PastRun = {
    format: 1,
    at: task.endedAt!,
    isComplete: end === 'complete',
    spent,
    pattern: findPattern(checkFlow(order.flow, { ...order, isStored: true }).steps),
    plan: goal === undefined ? undefined : { goal, flow },
  };
  const path = join(folder(), `${encodeURIComponent(id)}.json`);
  writePrivateFile(path, JSON.stringify(run));
}

export function listPastRuns(): readonly PastRun[] {
  return globSync('*.json', { cwd: folder() }).flatMap((name) => {
    const run = readLine(pastRunForm, readFileSync(join(folder(), name), 'utf8'));
    if (run === undefined) {
      note(`${join(folder(), name)} is damaged or from a newer release, and was skipped.`);
    }
    return run ?? [];
  });
}

function findPattern(steps: readonly FlowStep[]): string {
  const own = steps.find(({ kind }) => ['supervise', 'chat', 'handoff', 'team'].includes(kind))?.kind;
  if (own !== undefined) return own;
  const hasFanOut = steps.some((step) => step.kind === 'ask' && (step.each ?? step.merge));
  return hasFanOut ? 'concurrent' : 'sequence';
}
