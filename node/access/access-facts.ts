/** What `ampmesh access show` needs from a node: everybody's identities, and the rules of what runs on it. */
import type { CapabilityRecord } from '../../discovery/capability-record.ts';
import { modelOfferSchema } from '../../protocol/models/shared-models.ts';
import { documentsTag, modelsTag, toolsTag } from '../../protocol/own-marks.ts';
import {
  type Identity,
  type Resource,
  readAudienceTags,
  restrictedTag,
} from '../../protocol/privacy/index.ts';
import { sourceSkill } from '../../protocol/sources/index.ts';
import type { MeshPeer } from '../runtime/mesh-peer.ts';
import type { LocalAgent } from '../runtime/presence/index.ts';

/** A person, a guest, or a machine that belongs to nobody. */
export interface Subject {
  readonly name: string;
  readonly kind: 'person' | 'guest' | 'machine';
  /** One identity for each machine, token and key. */
  readonly identities: readonly Identity[];
  /** The subject has an operator node or an `operate` token, and so can give itself any access. */
  readonly isOperator: boolean;
}

export interface RunningPart extends Resource {
  /** The agent whose rule applies first. */
  readonly parent?: Resource | undefined;
  /** Set for a part of another machine. */
  readonly machine?: string | undefined;
  /** The part has an audience that its record does not name. */
  readonly isRuleUnknown?: boolean;
}

export interface AccessFacts {
  readonly subjects: readonly Subject[];
  readonly parts: readonly RunningPart[];
  readonly reserved: readonly Resource[];
  /** The machines, people and groups whose hosted models are admitted. */
  readonly hosted?: readonly string[];
  /** Asking for the queues of a mesh without any would start its keepers. */
  readonly hasQueues: boolean;
}

export interface Machines {
  listMembers(): readonly string[];
  nameOf(node: string): string | undefined;
}

export function readAccessFacts(peer: MeshPeer, machines: Machines): AccessFacts {
  const online = peer.local.list().filter(({ link }) => link !== undefined);
  return {
    subjects: listSubjects(peer, machines),
    parts: online.flatMap((agent) => {
      const owner = peer.tokens.identities.ofAccess(agent.link?.access);
      return listParts(agent, peer.capabilities.capabilitiesOf(agent.did), owner);
    }),
    reserved: peer.capabilities.names.list(),
    hosted: peer.tokens.people.listHosted().map((did) => machines.nameOf(did) ?? did),
    hasQueues: peer.keeping.made?.machine.group !== undefined,
  };
}

function listSubjects({ self, tokens }: MeshPeer, machines: Machines): readonly Subject[] {
  const { people, identities, operators, admissions } = tokens;
  const nodes = [self, ...machines.listMembers()];
  const identify = (key: string) => identities.resolve(key, key, nodes.includes(key) ? key : undefined);
  const isRemovedMachine = (key: string) => admissions.of(key) !== undefined && !admissions.admits(key);

  const persons = people
    .list()
    .filter(({ kind }) => kind === 'person')
    .map((record): Subject => {
      const keys = people.validKeys(record).filter(({ did }) => !isRemovedMachine(did));
      return {
        name: record.name,
        kind: record.limits === undefined ? 'person' : 'guest',
        identities: keys.map(({ did }) => identify(did)),
        isOperator: keys.some(
          ({ did, token = '' }) => operators.has(did) || tokens.accessOf(token)?.may.includes('operate'),
        ),
      };
    });

  const unowned = nodes
    .filter((node) => people.ownerOf(node) === undefined)
    .map(
      (node): Subject => ({
        name: machines.nameOf(node) ?? node,
        kind: 'machine',
        identities: [identify(node)],
        isOperator: operators.has(node),
      }),
    );
  return [...persons.sort((a, b) => a.name.localeCompare(b.name)), ...unowned];
}

function listParts(
  { name, did, link }: LocalAgent,
  records: readonly CapabilityRecord[],
  owner: Identity,
): readonly RunningPart[] {
  const agent: Resource = { kind: 'agent', name, did, ...link?.access?.part };
  const hasSkills = records.some(({ tags }) => tags?.some((tag) => tag.startsWith('skill:')));
  const parts = new Map<string, RunningPart>();

  for (const { tags = [], input } of records) {
    const { audience } = readAudienceTags(tags, tags.includes(restrictedTag) ? 'with:' : 'for:');
    const isRuleUnknown = audience === undefined && tags.includes(restrictedTag);
    const add = (kind: Resource['kind'], own: string) =>
      parts.set(`${kind} ${own}`, { kind, name: own, did, owner, audience, isRuleUnknown, parent: agent });
    const skill = tags.find((tag) => tag.startsWith('skill:'))?.slice('skill:'.length);

    if (skill !== undefined && tags.includes(sourceSkill.tag) && agent.audience !== undefined) {
      parts.set(skill, { ...agent, kind: 'skill', name: skill, owner, admitsTeam: true });
    } else if (skill !== undefined) {
      add('skill', skill);
    } else if (tags.includes(documentsTag)) {
      add('folder', name);
    } else if (tags.includes(modelsTag)) {
      for (const model of modelOfferSchema.safeParse(input).data?.models ?? []) add('model', model.name);
    } else if (!tags.includes(toolsTag)) {
      parts.set('agent', agent);
    } else if (!hasSkills && input?.isOpen !== undefined) {
      add('tools', name);
    }
  }
  return [...parts.values()];
}
