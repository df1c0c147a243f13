/** The models to which the router may send a request: those that the operator allows, and that can serve it. */
import {
  isSameModel,
  type ModelFacts,
  rankChatModels,
  toReaderKey,
} from '../../../protocol/models/shared-models.ts';
import type { CatalogEntry } from '../catalog.ts';
import type { InferenceRequest } from '../inference-request.ts';

/** A model with all its suitable servers. */
export interface RoutedModel {
  readonly name: string;
  /** The DID of an agent that announces it. */
  readonly agent: string;
  readonly readers: readonly string[];
  /** A hosted model without a price is not free, so it gets the highest that is known. */
  readonly price: NonNullable<ModelFacts['price']>;
}

/**
 * An entry is `MODEL` for a model that this node shares, or `MODEL@NODE` with another node's DID. `*` is every model.
 * Names of machines are not accepted, because a member chooses its own.
 */
export function isAllowed(entries: readonly string[], self: string, { model, node }: CatalogEntry): boolean {
  return entries.some((entry) => {
    const [, name = entry, owner = self] = /^(.*)@(did:key:\w+)$/.exec(entry) ?? [];
    return owner === node && (name === '*' || isSameModel(name, model.name));
  });
}

/**
 * Returns the models, the presumably strongest first. What a server does not state, it is assumed to support. The
 * `holder` of the conversation's account state judges the prompt's length itself.
 */
export function listCandidates(
  servers: readonly CatalogEntry[],
  { api, route, hasTools, media, demand }: InferenceRequest,
  holder?: string,
): readonly RoutedModel[] {
  const hasImages = media.some(({ kind }) => kind === 'image');
  const able = rankChatModels(servers.map((server) => ({ ...server.model, isHosted: false, server }))).filter(
    ({ tools, images, api: provider }) =>
      !(hasTools && tools === false) &&
      !(hasImages && images === false) &&
      (provider === undefined || api.isServedBy(provider, route)),
  );
  // The estimate is cautious. If no window holds it, the largest may still hold the prompt, and its server decides.
  const windowOf = ({ window = Infinity }: ModelFacts) => window;
  const needed = Math.min(demand.input, Math.max(...able.map(windowOf)));
  const dearest = able.flatMap(({ price }) => price ?? []).sort((a, b) => b.in + b.out - a.in - a.out)[0];
  const fitting = able.filter((model) => windowOf(model) >= needed || model.name === holder);
  return [...Map.groupBy(fitting, ({ name }) => name.replace(/:latest$/, '')).values()].map((same) => {
    const { name, price, server } = same[0]!;
    return {
      name,
      agent: server.credential.agent,
      readers: same.map((listing) => toReaderKey(listing.server)),
      price: price ?? (server.isHosted ? dearest : undefined) ?? { in: 0, out: 0 },
    };
  });
}
