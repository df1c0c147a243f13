/** Agents with what they announce to the whole mesh, their record and their costs. */

import type { IntegrationHost } from '../../node/http/integrations.ts';
import { type Observability, type Spent, sumSpent } from '../../node/observability/index.ts';
import { authorize } from '../../node/permissions/index.ts';
import type { Did } from '../../protocol/brand.ts';
import { isProofCapability } from '../../protocol/identity/instance-proof.ts';
import { limits } from '../../protocol/limits.ts';
import { agentSkillTag, toolsTag } from '../../protocol/own-marks.ts';
import { isSuperseded } from '../../protocol/selection/describe-records.ts';
import type { AgentDetail, ShownAgents, ShownProof, ShownTrackRecord } from './browser/api-types.ts';
import { type JobViews, maySeeMessages } from './jobs.ts';
import { loadOfAgent } from './nodes.ts';
import type { PageViewer } from './person.ts';
import type { Traffic } from './traffic.ts';

/** What agents offer to the whole mesh. A deployed agent also announces a proof of its identity, which is no offer. */
export const listPublic = ({ peer }: Observability) =>
  [...peer.capabilities.index.records()]
    .map(({ body }) => body)
    .filter(
      (one) =>
        one.audience === 'mesh' && !isProofCapability(one.capability) && !one.tags?.includes(agentSkillTag),
    );

export function showAgents(
  observability: Observability,
  viewer: PageViewer,
  { traffic, people }: { readonly traffic: Traffic; readonly people: ReadonlySet<string> },
): ShownAgents {
  const { peer, journal } = observability;
  const skills = Map.groupBy(listPublic(observability), ({ agent }) => agent);
  const spent = new Map<string, Spent>();
  for (const head of journal.list().filter((one) => maySeeMessages(viewer, one)))
    for (const [agent, used] of Object.entries(head.spent))
      spent.set(agent, sumSpent([spent.get(agent), used]));
  if (authorize(viewer.access, 'GET /metrics').ok)
    for (const { did, llmUse } of peer.local.list())
      if (llmUse) spent.set(did, sumSpent([spent.get(did), llmUse]));
  // A command such as `discover` joins under a new key each time.
  const listed = peer.attachments().filter(({ agent, node, at, expiresAt }) => {
    const isTransient = expiresAt - at === limits.transientAttachmentMs;
    return (
      !isTransient ||
      skills.has(agent) ||
      spent.has(agent) ||
      (node === peer.self && loadOfAgent(peer, agent, node) !== undefined)
    );
  });
  const agents = listed.map(({ agent: did, name = did.slice(-8), node }) => {
    const own = skills.get(did);
    const main =
      own?.find(({ capability }) => capability === 'main') ??
      own?.find(({ tags }) => !tags?.includes(toolsTag)) ??
      own?.[0];
    const load = loadOfAgent(peer, did, node);
    return {
      did,
      name,
      node,
      load,
      isPerson: people.has(did) || main?.tags?.includes('person') === true,
      skill: main?.text.slice(0, 120),
      version: main?.version,
      spent: spent.get(did),
    };
  });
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
    if (
      version !== known.version &&
      (known.verdicts.length === 0 || Date.now() > known.atMs + proofFreshMs)
    ) {
      const shared = await models.list(access);
      const names = new Map<string, string | undefined>(
        peer.attachments().map(({ agent, name }) => [agent, name]),
      );
      const members = peer.learning.listTrackRecords().flatMap(({ agent = '', model }) => {
        const name = model ?? names.get(agent);
        const price = shared.find((one) => one.name === model)?.price;
        return name === undefined ? [] : { agent, model, name, price: price && (price.in + price.out) / 2 };
      });
      known = { version, atMs: Date.now(), verdicts: peer.learning.proveVotes(members) };
    }
    return { verdicts: known.verdicts, savings: models.readSavings() };
  };
}

export function showAgent(
  observability: Observability,
  viewer: PageViewer,
  jobs: JobViews,
  did: string,
): AgentDetail {
  const { peer, modelUse } = observability;
  const uses = [modelUse.get(did), peer.local.get(did as Did)?.llmUse];
  return {
    skills: listPublic(observability)
      .filter(({ agent }) => agent === did)
      .map(({ text, resources, capability }) => ({
        text,
        models: resources?.models ?? [],
        record: peer.outcomes.book.reputationOf(
          peer.outcomes.identityOf(did as Did),
          capability,
          peer.nowMs(),
        ),
      })),
    rankFactor: peer.learning.rankFactorOf(did as Did),
    modelUse: authorize(viewer.access, 'GET /metrics').ok && uses.some(Boolean) ? sumSpent(uses) : undefined,
    jobs: jobs
      .list(viewer)
      .filter((head) => jobs.membersOf(head).some(({ agent }) => agent === did))
      .slice(0, 20)
      .map((head) => jobs.summarise(viewer, head)),
  };
}
