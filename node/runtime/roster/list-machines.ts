/** Answers the query `machines`. The gossip index adds what the roster lacks: nodes without an entry, and records for certain agents. */
import { isInAudience, type Seeker } from '../../../discovery/query.ts';
import type { Did, NodeId } from '../../../protocol/brand.ts';
import { compareText } from '../../../protocol/bytes.ts';
import { environmentOf } from '../../../protocol/identity/environment.ts';
import { limits } from '../../../protocol/limits.ts';
import {
  type Machine,
  type MachineSource,
  type MachinesExplain,
  nameMachines,
} from '../../../protocol/machines/index.ts';
import { sourceSkill } from '../../../protocol/sources/index.ts';
import { describeCopies } from './describe-copies.ts';
import type { RosterComponents } from './roster-components.ts';
import { isOwnerRecord, isSourceRecord } from './roster-entry.ts';
import type { RosterService } from './roster-service.ts';

type Parts = RosterComponents & { readonly roster: RosterService };
type KnownSource = Omit<MachineSource, 'isOnline'> & { readonly node: NodeId; readonly tags: string[] };

export interface MachineViewer extends Seeker {
  readonly name: string;
  /** A guest learns no names or labels of machines. */
  readonly isGuest: boolean;
  maySee(source: MachineSource): boolean;
}

/** A page ends with the machine that reaches this number. */
const sourcesPerPage = 1_000;

/** Lists machines in the order of their DIDs, after the DID `after`. */
export function listMachines(parts: Parts, viewer: MachineViewer, after: string) {
  const { core, roster, capabilities } = parts;
  // A caller that lists the machines is about to ask them, and should not have to dial them again next time.
  core.transport.reserveConnections(roster.entries.size);
  roster.isAsked = true;
  const watched = roster.listWatched();
  const known = [...listIndexed(parts, viewer), ...listRostered(parts)].filter(
    ({ node }) => !roster.hasEnded(node, watched.has(node)) && (node === core.self || !core.servers.hasSelf),
  );
  const byNode = Map.groupBy(known, ({ node }) => node);
  const nameOf = (node: NodeId) => (viewer.isGuest ? undefined : roster.describe(node).name);
  const names = nameMachines(new Map(byNode.keys().map((node) => [node, nameOf(node)])));

  const items: Machine[] = [];
  let sourceCount = 0;
  for (const node of [...byNode.keys()].filter((key) => key > after).sort(compareText)) {
    if (sourceCount >= sourcesPerPage) break;

    const isUnwatched = capabilities.isDhtNeeded && !watched.has(node);
    const sources = byNode
      .get(node)!
      .filter(
        (source) =>
          isInEnvironment(source, viewer) &&
          (core.servers.has(node) || capabilities.names.admitsAgent(source.agent, node)),
      )
      .map((source) => describeSource(parts, source, isUnwatched))
      .filter(viewer.maySee);
    if (sources.length === 0) continue;

    sourceCount += sources.length;
    items.push({
      node,
      name: names.get(node)!,
      labels: viewer.isGuest ? [] : roster.describe(node).labels,
      absence: sources.some(({ isOnline }) => isOnline) ? undefined : describeAbsence(roster, node),
      ...(isUnwatched && { isUnwatched }),
      ...(node !== core.self && core.servers.has(node) && { isServeOnly: true }),
      sources,
    });
  }

  const complete = sourceCount < sourcesPerPage;
  const explain: MachinesExplain = {
    ...explainGap(parts, viewer),
    next: complete ? undefined : items.at(-1)!.node,
    ...(core.servers.hasSelf && { isServeOnly: true }),
  };
  return { items, complete, explain };
}

function explainGap({ core, roster }: Parts, { isGuest }: MachineViewer): MachinesExplain {
  const gap = roster.findGap();
  const copyCount = core.servers.hasSelf ? 0 : roster.copies.list().length;
  if (copyCount === 0) return { gap };

  const copies = isGuest ? ['a machine has a copied key'] : describeCopies(roster).map(({ text }) => text);
  return { gap: copies.concat(gap ?? []).join('; '), copyCount, lacksOnlyCopies: gap === undefined };
}

function* listIndexed({ core, presence, capabilities }: Parts, viewer: Seeker): Generator<KnownSource> {
  for (const { body } of capabilities.index.records()) {
    if (!isSourceRecord(body) || !isInAudience(body, viewer)) continue;

    const agent = body.agent as Did;
    const attachment = presence.registry.locate(agent) ?? body.attachment;
    const node = attachment?.node ?? body.node;
    const name = attachment?.name ?? agent.slice(-8);
    if (node === core.self && presence.local.get(agent) === undefined) continue;

    const { capability, tags = [], guarantees = [], audience } = body;
    yield {
      node: node as NodeId,
      agent,
      name,
      capability,
      tags,
      guarantees,
      ...(audience !== 'mesh' && { isHidden: true }),
    };
  }
}

function* listRostered({ core, presence, capabilities, roster }: Parts): Generator<KnownSource> {
  /** An overflow that lags behind its entry may repeat a source. */
  const listed = new Set<string>();
  for (const [node, body] of roster.listWithOverflow()) {
    if (node === core.self) continue;
    roster.locateSources(body);

    for (const { attachment, capability, tags, guarantees } of body.sources) {
      const agent = attachment.agent as Did;
      const isElsewhere = (presence.registry.locate(agent) ?? attachment).node !== node;
      if (isElsewhere || capabilities.index.recordOf(agent, capability) !== undefined) continue;
      const key = `${node} ${agent} ${capability}`;
      if (listed.has(key)) continue;
      listed.add(key);
      yield { node, agent, name: attachment.name ?? agent.slice(-8), capability, tags, guarantees };
    }
  }
}

function describeSource(parts: Parts, { node, ...source }: KnownSource, isUnwatched: boolean): MachineSource {
  const { core, presence, capabilities, roster } = parts;
  const { agent } = source;

  function isOnline(): boolean {
    if (node === core.self) return presence.local.get(agent)?.link !== undefined;
    // Without a valid attachment, only the machine claims that this agent is its own.
    if (
      presence.registry.locate(agent) === undefined &&
      capabilities.index.recordOf(agent, source.capability) === undefined
    ) {
      return false;
    }
    if (isUnwatched) return !roster.isOutOfReach(node);
    return capabilities.index.loadOf(agent, node, core.clock.nowMs()) !== undefined;
  }

  // A server answers for itself, and never as a replica of another machine's source.
  if (core.servers.has(node)) {
    return { ...source, tags: [...source.tags, sourceSkill.perMachineTag], isOnline: isOnline() };
  }
  return { ...source, identity: core.instances.find(agent)?.identity, isOnline: isOnline() };
}

/** As in a search: an agent finds the sources of its own environment, and the folders of the default environment. */
function isInEnvironment(source: KnownSource, viewer: MachineViewer): boolean {
  const environment = environmentOf(source.name);
  return environment === environmentOf(viewer.name) || (environment === '' && isOwnerRecord(source));
}

const isClockWrong = (roster: RosterService, node: NodeId) =>
  Math.abs(roster.clockAheadMs(node)) > limits.clockSkewMs;

function describeAbsence(roster: RosterService, node: NodeId): string {
  if (!isClockWrong(roster, node)) return 'it is offline';
  const seconds = Math.round(roster.clockAheadMs(node) / 1_000);
  return `its clock is ${Math.abs(seconds)} s ${seconds > 0 ? 'ahead of' : 'behind'} this machine's`;
}
