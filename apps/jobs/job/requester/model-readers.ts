/** In a private job, the server of a shared model reads passages too. So the owners must admit it, like an LLM agent. */

import type { Agent } from '../../../../client/connection/index.ts';
import { listModels } from '../../../../client/models/index.ts';
import type { JobOffer } from '../../../../protocol/job/offer.ts';
import { matchModels, type SharedModel, toReaderKey } from '../../../../protocol/models/shared-models.ts';

/** The servers that the owners are asked about. */
export const modelServersMax = 24;

/** The models that the bidder may call, the best first. */
export function listUsedModels({ bid }: JobOffer, models: readonly SharedModel[]): SharedModel[] {
  return (bid?.sharedModels ?? []).flatMap((name) => matchModels(models, name));
}

/** Returns the bidders' shared models. */
export async function findUsedModels(agent: Agent, bidders: readonly JobOffer[]): Promise<SharedModel[]> {
  const models = bidders.some(({ bid }) => bid?.sharedModels) ? await listModels(agent) : [];
  return [...new Set(bidders.flatMap((offer) => listUsedModels(offer, models)))];
}

/** One reader for each server, in the order of the models. */
export function toServerReaders(models: readonly SharedModel[]) {
  const readers = models.map(({ credential, isHosted }) => ({ credential, isHosted }));
  return [...new Map(readers.map((reader) => [toReaderKey(reader), reader])).values()];
}
