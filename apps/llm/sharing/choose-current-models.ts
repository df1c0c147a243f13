/** Chooses the models of a hosted provider that are shared if the owner names none. */
import { recogniseChatModel } from '../../../protocol/models/provider-models.ts';
import type { HostedApi, ModelFacts } from '../../../protocol/models/shared-models.ts';
import { lookUpProviderModel } from '../providers/catalogue.ts';

/** The second takes the calls that the first refuses, as when an account may not use it yet. */
const chosenCount = 2;

/** Of two families, the newest chat model whose price is known, the best first. */
export async function chooseCurrentModels(
  api: HostedApi,
  listed: readonly ModelFacts[],
): Promise<ModelFacts[]> {
  const candidates: { model: ModelFacts; rank: number; family: number }[] = [];
  for (const model of listed) {
    const known = recogniseChatModel(model.name);
    if (known?.api === api && (await lookUpProviderModel(api, model.name)).price !== undefined) {
      candidates.push({ model, ...known });
    }
  }

  candidates.sort((a, b) => b.rank - a.rank);
  const newest = candidates.filter(
    (candidate) => candidate === candidates.find(({ family }) => family === candidate.family),
  );
  return [...new Set([...newest, ...candidates])].slice(0, chosenCount).map(({ model }) => model);
}
