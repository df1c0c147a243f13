/** `ampmesh bench assistants`: the quality of recall and hints, and the cost of a hook. */

import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { sentenceModels } from '../../../node/adapters/embedders/index.ts';
import { fetchModelFiles } from '../../../node/adapters/embedders/model-files.ts';
import { defaultModelHome } from '../../../node/adapters/embedders/sentence-embedder.ts';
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
  const { data = ownData, part = 'folders,graph,hook', size, progress } = init;
  const wanted = part.split(',');
  if (wanted.some((name) => !['folders', 'graph', 'hook'].includes(name)))
    throw new AmpError('AMP-1502', '--part takes folders, graph and hook.');

  // The node has a home folder of its own, and would search without the model until it had downloaded it.
  if (wanted.includes('graph') && (process.env.AMPMESH_EMBEDDER ?? 'auto') === 'auto')
    process.env.AMPMESH_EMBEDDER_MODELS_FOLDER ??= await fetchModelFiles(sentenceModels.auto, {
      home: defaultModelHome(),
    });

  const mesh = await startOwnerMesh(1, progress);
  const parts: BenchPart[] = [];
  try {
    const countMax = size === 'tiny' ? 12 : undefined;
    for (const place of (['folders', 'graph'] as const).filter((one) => wanted.includes(one))) {
      const skipped = skippedGoal(
        `${place}: recall@3`,
        '>= 0.75',
        'Give --data test/data/team-memory of a clone.',
      );
      parts.push(
        existsSync(data)
          ? await measureRecall(mesh, data, { place, countMax, progress })
          : { figures: {}, goals: [skipped] },
      );
    }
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
