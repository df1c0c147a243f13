/** Agents with what they announce to the whole mesh, and their records. */

import type { AttachedAgent } from '../../client/connection/index.ts';
import type { IntegrationHost } from '../../node/http/integrations.ts';
import type { Observability } from '../../node/observability/index.ts';
import { authorize, hasRight, maySeeAgent, operatorName } from '../../node/permissions/index.ts';
import type { Did } from '../../protocol/brand.ts';
import { isProofCapability } from '../../protocol/identity/instance-proof.ts';
import { deployHostPrefix, isAutoscalerName } from '../../protocol/own-marks.ts';
import { isSuperseded } from '../../protocol/selection/describe-records.ts';
import { cutText } from '../../protocol/text/cut-text.ts';
import type {
  AgentDetail,
  ShownAgent,
  ShownAgents,
  ShownProof,
  ShownTrackRecord,
} from './browser/api-types.ts';
import type { JobViews } from './jobs.ts';
import { loadOfAgent } from './nodes.ts';
import type { PageViewer } from './person.ts';
import { isShare } from './shared.ts';
import type { Traffic } from './traffic.ts';

/** The list has the beginning of each description, and an agent's page all of it. */
const listedCharsMax = 200;

const isOfNode = (name: string) =>
  name === operatorName || name.startsWith(deployHostPrefix) || isAutoscalerName(name);
type Attached = AttachedAgent & { readonly isRequester?: true };
type Tagged = { readonly capability: string; readonly tags?: readonly string[] | undefined };

/** The versions of an agent file run as `writer-0` and `writer-1`. */
const groupOf = ({ did, name = did.slice(-8), identityName, versions }: Attached) =>
  identityName ?? (versions === undefined ? name : name.replace(/-\d+$/, ''));
const isSkill = ({ tags }: Tagged) => tags?.some((tag) => tag.startsWith('skill:')) === true;
const nameSkill = (record: Tagged) => (isSkill(record) ? record.capability : undefined);

/**
 * An agent's skills, or else its descriptions. The agent's other records, such as its offer to bid, only repeat the
 * same information.
 */
export function listOffers(
  { peer }: Observability,
  { did, capabilities }: Pick<Attached, 'did' | 'capabilities'>,
) {
  const records = peer.capabilities.index
    .recordsOf(did, 'arrival')
    .map(({ body }) => body)
    .filter(({ audience, capability }) => audience === 'mesh' && !isProofCapability(capability));
  return records.some(isSkill)
    ? records.filter(isSkill)
    : records.filter(({ text }) => capabilities.includes(text));
}

/** The agents of `ampmesh agents --all`. */
function listAttached({ peer }: Observability, { access }: PageViewer): readonly Attached[] {
  return (peer.agents.list() as unknown as Attached[]).filter(({ did }) => maySeeAgent(access.limits, did));
}

export function listAgents(observability: Observability, viewer: PageViewer): ShownAgent[] {
  const { peer } = observability;
  const seesCosts = hasRight(viewer.access, 'operate');
  return listAttached(observability, viewer).map((agent) => {
    const { did, name = did.slice(-8), node, isOnline, isRequester } = agent;
    const offers = listOffers(observability, agent);
    const records = peer.capabilities.index.recordsOf(did, 'arrival').map(({ body }) => body);
    return {
      did,
      name,
      group: groupOf(agent),
      node,
      load: isOnline && peer.verdictOf(node) !== 'lost' ? (loadOfAgent(peer, did, node) ?? 0) : undefined,
      isPerson: offers.some(({ tags }) => tags?.includes('person')),
      isClient: isRequester === true || isOfNode(name),
      isShare: records.some(isShare),
      skills: offers.map((offer) => ({ name: nameSkill(offer), text: cutText(offer.text, listedCharsMax) })),
      // An agent file has its version in its description, and not in its skill.
      version: records.find(({ audience, version }) => audience === 'mesh' && version)?.version,
      spent: seesCosts ? peer.local.get(did)?.llmUse : undefined,
    };
  });
}

/** @param people the agents of this node's web UI */
export function showAgents(
  observability: Observability,
  viewer: PageViewer,
  { traffic, people }: { readonly traffic: Traffic; readonly people: ReadonlySet<string> },
): ShownAgents {
  const agents = listAgents(observability, viewer).map((agent) =>
    people.has(agent.did) ? { ...agent, isPerson: true } : agent,
  );
  const places = new Map<string | undefined, number>(agents.map(({ did }, at) => [did, at]));
  const pairs = authorize(viewer.access, 'GET /trail').ok ? traffic.pairs() : [];
  const talk = pairs
    .filter((pair) => pair.every((did) => places.has(did)))
    .map(([a, b]) => [places.get(a)!, places.get(b)!] as const);
  return { agents, talk };
}

/** The agents and shared models with evidence, the best first. */
export function showTrackRecords({ peer }: Observability): readonly ShownTrackRecord[] {
  const names = new Map<string | undefined, string | undefined>(
    peer.attachments().map(({ agent, name }) => [agent, name]),
  );
  const rated = peer.listSkillRecords();
  return peer.learning
    .listTrackRecords()
    .flatMap(({ agent, model, ...record }) => {
      const name = model ?? names.get(agent);
      return name === undefined ? [] : [{ ...record, name, did: agent }];
    })
    .filter((record) => !isSuperseded(record, rated))
    .sort((a, b) => b.quality - a.quality);
}

/** Cross-validation takes up to a second, so its result is kept for this long. */
const proofFreshMs = 60_000;

export function openProof({ observability: { peer }, models }: IntegrationHost) {
  let known = { version: -1, atMs: -Infinity, verdicts: [] as ShownProof['verdicts'] };
  return async ({ access }: PageViewer): Promise<ShownProof> => {
    const { version } = peer.learning.book.grades;
    const isDue = known.verdicts.length === 0 || Date.now() > known.atMs + proofFreshMs;
    if (version !== known.version && isDue) {
      const shared = await models.list(access);
      const names = new Map<string, string | undefined>(
        peer.attachments().map(({ agent, name }) => [agent, name]),
      );
      const members = peer.learning.listTrackRecords().flatMap(({ agent = '', model }) => {
        const name = model ?? names.get(agent);
        const price = shared.find((sharedModel) => sharedModel.name === model)?.price;
        return name === undefined ? [] : { agent, model, name, price: price && (price.in + price.out) / 2 };
      });
      known = { version, atMs: Date.now(), verdicts: peer.learning.proveVotes(members) };
    }
    return { verdicts: known.verdicts, savings: models.readSavings() };
  };
}

/** @param group the name of an agent with all its replicas */
export function showAgent(
  observability: Observability,
  viewer: PageViewer,
  jobs: JobViews,
  group: string,
): AgentDetail {
  const { peer } = observability;
  const replicas = listAttached(observability, viewer).filter((agent) => groupOf(agent) === group);
  const dids = replicas.map(({ did }) => did as Did);
  const offers = new Map(
    replicas
      .flatMap((replica) => listOffers(observability, replica))
      .map((offer) => [offer.capability, offer]),
  );

  return {
    skills: [...offers.values()].map((offer) => ({
      name: nameSkill(offer),
      text: offer.text,
      models: offer.resources?.models ?? [],
    })),
    rankFactor: Math.min(1, ...dids.map((did) => peer.learning.rankFactorOf(did))),
    jobs: jobs
      .list(viewer)
      .filter((head) => jobs.membersOf(head).some(({ agent }) => dids.includes(agent as Did)))
      .slice(0, 20)
      .map((head) => jobs.summarise(viewer, head)),
  };
}
