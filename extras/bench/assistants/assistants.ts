/** `ampmesh bench assistants`: the quality of recall and hints, and the cost of a hook. */
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { AmpError } from '../../../protocol/errors.ts';
import { startOwnerMesh } from '../documents/owner-mesh.ts';
import { type BenchPart, type BenchReport, describeMachine, skippedGoal } from '../report.ts';
import { measureHookCost } from './hook-cost.ts';
import { measureRecall } from './recall.ts';

interface AssistantsBenchInit {
  readonly data?: string | undefined;
  readonly part?: string | undefined;
  readonly size?: string | undefined;
  readonly progress?: ((line: string) => void) | undefined;
}

const ownData = fileURLToPath(new URL('../../../test/data/team-memory', import.meta.url));

export async function runAssistantsBench(init: AssistantsBenchInit): Promise<BenchReport> {
  const { data = ownData, part = 'recall,hook', size, progress } = init;
  const wanted = part.split(',');
  if (wanted.some((name) => name !== 'recall' && name !== 'hook'))
    throw new AmpError('AMP-1502', '--part takes recall and hook.');

  const mesh = await startOwnerMesh(1, progress);
  const parts: BenchPart[] = [];
  try {
    if (wanted.includes('recall') && existsSync(data))
      parts.push(...(await measureRecall(mesh, data, size === 'tiny' ? 12 : undefined)));
    else if (wanted.includes('recall'))
      parts.push({
        figures: {},
        goals: [skippedGoal('recall@3', '>= 0.75', 'Give --data test/data/team-memory of a clone.')],
      });
    if (wanted.includes('hook')) parts.push(await measureHookCost(mesh, size === 'tiny' ? 2 : 40));
  } finally {
    await mesh.stop();
  }

  const figures = Object.assign({}, ...parts.map((one) => one.figures));
  return {
    bench: 'assistants',
    machine: describeMachine(),
    figures,
    goals: parts.flatMap(({ goals }) => goals),
  };
}
