/** Lets the operator list and moderate local agents' spaces, on behalf of a space owner attached to this node. */
import * as z from 'zod';
import type { Did, SpaceId } from '../../protocol/brand.ts';
import { compareText } from '../../protocol/bytes.ts';
import { accept, type Checked, refuse } from '../../protocol/errors.ts';
import type { Members } from '../../protocol/records.ts';
import { type Moderated, type Quarantined, removedIn } from '../../protocol/space/moderation.ts';
import type { MeshPeer } from '../runtime/mesh-peer.ts';
import { findByNameOrDid } from './find-named.ts';
import type { MembershipAdmin, UnconfirmedNode } from './membership-admin.ts';

export const spaceChangeSchema = z.strictObject({
  remove: z.string().min(1).max(128).optional(),
  quarantine: z.boolean().optional(),
  release: z.string().min(1).max(128).optional(),
});

export interface ShownSpace {
  readonly id: string;
  readonly goal: string | undefined;
  readonly closed: boolean;
  readonly members: readonly {
    readonly did: string;
    readonly name: string | undefined;
    readonly role: 'owner' | 'member' | 'reader' | 'removed';
  }[];
  readonly quarantine: boolean;
  /** Present only when a single space is requested. */
  readonly quarantined?: readonly Quarantined[];
}

export interface SpaceChanged {
  readonly version: number;
  readonly unheard: readonly UnconfirmedNode[];
}

export type SpaceAdmin = ReturnType<typeof createSpaceAdmin>;

export function createSpaceAdmin(peer: MeshPeer, mesh: Pick<MembershipAdmin, 'nameOf'>) {
  const { machine } = peer.spaces;

  function find(said: string): Checked<Members> {
    const record = machine.members(said as SpaceId);
    return record === undefined
      ? refuse('AMP-1422', `No agent of this node is in a space "${said.slice(0, 64)}".`)
      : accept(record);
  }

  function describe(record: Members): ShownSpace {
    const goal = machine
      .entries(record.space as SpaceId)
      .find(({ text }) => text.includes('"type":"broadcast"'));
    const gone = new Set(
      record.removed?.map(({ agent }) => agent).filter((did) => removedIn(record, did) !== undefined),
    );
    const nameOf = (did: string) => peer.attachments().find(({ agent }) => agent === did)?.name;
    return {
      id: record.space,
      goal: goal && (JSON.parse(goal.text) as { query?: string }).query?.slice(0, 200),
      closed: record.closed === true,
      members: [
        ...record.members.map(({ agent: did, name, reader }) => {
          const usualRole = reader === true ? 'reader' : 'member';
          return { did, name, role: record.owners.includes(did) ? 'owner' : usualRole } as const;
        }),
        ...[...gone].map((did) => ({ did, name: nameOf(did), role: 'removed' }) as const),
      ],
      quarantine: record.policy?.quarantine === true,
    };
  }

  return {
    list: (): readonly ShownSpace[] =>
      Array.from(peer.spaces.records(), describe).sort((a, b) => compareText(a.id, b.id)),
    show(id: string): Checked<ShownSpace> {
      const found = find(id);
      return found.ok
        ? accept({ ...describe(found.value), quarantined: peer.spaces.quarantined(id as SpaceId) })
        : found;
    },
    async change(space: string, wanted: z.infer<typeof spaceChangeSchema>): Promise<Checked<SpaceChanged>> {
      const foundSpace = find(space);
      if (!foundSpace.ok) return foundSpace;
      const owners = foundSpace.value.owners as Did[];
      const [owner] = owners.flatMap((did) => peer.local.get(did) ?? []);
      if (owner === undefined) {
        const nodes = owners
          .flatMap((did) => peer.nodeOf(did) ?? [])
          .map((node) => mesh.nameOf(node) ?? node);
        return refuse(
          'AMP-1404',
          `No owner of the space is connected to this node. Run the command at ${nodes.join(', ') || 'its node'}.`,
        );
      }
      const member =
        wanted.remove === undefined
          ? accept(undefined)
          : findByNameOrDid(describe(foundSpace.value).members, wanted.remove, 'AMP-1420');
      if (!member.ok) return member;
      const done = await new Promise<Checked<Moderated>>((resolve) =>
        peer.agents.moderate(owner, { ...wanted, space, remove: member.value }, resolve),
      );
      if (!done.ok) return done;
      const unheard = done.value.unheard.map(
        (did) => ({ did, name: mesh.nameOf(did), why: 'silent' }) as const,
      );
      return accept({ version: done.value.version, unheard });
    },
  };
}
