/** The shared models that this node knows from capability records. */
import type { CapabilityRecord } from '../../discovery/capability-record.ts';
import type { NodeId } from '../../protocol/brand.ts';
import { type ModelFacts, type ModelOffer, modelOfferSchema } from '../../protocol/models/shared-models.ts';
import { modelsTag } from '../../protocol/own-marks.ts';
import { type AudienceRule, readAudienceTags } from '../../protocol/privacy/index.ts';
import type { MeshPeer } from '../runtime/mesh-peer.ts';
import { listOffers } from '../runtime/roster/index.ts';

/** One model at one server. */
export interface CatalogEntry extends Omit<ModelOffer, 'models'> {
  readonly node: NodeId;
  readonly rule: AudienceRule;
  readonly model: ModelFacts;
}

/** Reading every record for each call would cost too much in a large mesh. */
const freshMs = 100;

/** Returns a function that lists the models that online nodes share, including those whose server is down. */
export function createCatalog(peer: MeshPeer): () => readonly CatalogEntry[] {
  const parsed = new WeakMap<CapabilityRecord, readonly CatalogEntry[]>();
  let entries: CatalogEntry[] = [];
  let readAtMs = -Infinity;
  return () => {
    if (performance.now() - readAtMs < freshMs) return entries;
    readAtMs = performance.now();
    entries = [];
    const { index, names } = peer.capabilities;
    const indexed = Iterator.from(index.records())
      .map(({ body }) => body)
      .filter(
        ({ tags, agent, node }) =>
          tags?.includes(modelsTag) && index.loadOf(agent, node, peer.nowMs()) !== undefined,
      );
    for (const body of [...indexed, ...listOffers(peer, modelsTag)]) {
      if (!parsed.has(body)) parsed.set(body, readEntries(body));
      entries.push(
        ...parsed
          .get(body)!
          .filter(({ node, model }) => names.admits(node, { kind: 'model', name: model.name })),
      );
    }
    return entries;
  };
}

function readEntries({ input, agent, node, tags }: CapabilityRecord): readonly CatalogEntry[] {
  const offer = modelOfferSchema.safeParse(input).data;
  // Prompts go to `node`, so that is whom the credential must name.
  if (offer?.credential.agent !== agent || offer.credential.signer !== node) return [];
  const { models, ...server } = offer;
  return models.map((model) => ({ ...server, node: node as NodeId, rule: readAudienceTags(tags), model }));
}
