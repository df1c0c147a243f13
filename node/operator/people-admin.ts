/** The operator's changes to people and groups. */
import * as z from 'zod';
import { accept, type Checked, refuse } from '../../protocol/errors.ts';
import { isDid } from '../../protocol/identity/did.ts';
import * as f from '../../protocol/message-fields.ts';
import type { GuestLimits } from '../../protocol/privacy/index.ts';
import type { NameChange, NameRecord } from '../runtime/tokens/index.ts';
import { type EndedAccess, endMachineAccess, foldName, type MachineAccessComponents } from './end-access.ts';
import type { UnconfirmedNode } from './membership-admin.ts';

const foldedName = f.name.overwrite(foldName);
const names = z.array(foldedName).max(1_000);
export const peopleChangeSchema = z.discriminatedUnion('change', [
  z.strictObject({
    change: z.literal('add-keys'),
    name: f.name,
    keys: z.array(f.did).max(64),
    machine: z.string().max(128).optional(),
  }),
  z.strictObject({ change: z.enum(['join', 'leave']), name: foldedName, members: names }),
  /** Lets a removed person's name be used again. */
  z.strictObject({ change: z.literal('reuse'), name: foldedName }),
  /** Admits the hosted models and assistants of people, groups and machines, or withdraws that. */
  z.strictObject({ change: z.literal('hosted'), names: z.array(f.name).max(64), isAdmitted: z.boolean() }),
  /** With `machines`, it ends all of a person's access. `false` leaves the person's machines in the mesh. */
  z.strictObject({ change: z.literal('remove'), name: foldedName, machines: z.boolean().optional() }),
]);

export type ShownName = Pick<NameRecord, 'name' | 'kind' | 'members' | 'limits'> & {
  readonly groups: readonly string[];
  /** The names of a person's valid tokens. */
  readonly tokens: readonly string[];
  /** The DIDs of a person's machines and other keys. */
  readonly keys: readonly string[];
};

export interface PeopleChanged {
  readonly unheard: readonly UnconfirmedNode[];
  /** The access that the removal of a person has ended. */
  readonly ended?: Omit<EndedAccess, 'unheard'> & Pick<ShownName, 'tokens' | 'groups'>;
}

export type PeopleAdmin = ReturnType<typeof createPeopleAdmin>;

export function createPeopleAdmin(components: MachineAccessComponents) {
  const { mesh } = components;
  const { tokens, self } = components.peer;
  const { people, operators } = tokens;
  const toChange = ({ name, kind, keys, members, limits }: NameRecord): NameChange => ({
    name,
    kind,
    keys,
    members,
    ...(limits && { limits }),
  });
  const tokensOf = (record: NameRecord) =>
    tokens.list().filter(({ hash }) => people.validKeys(record).some(({ token }) => token === hash));

  /** Also the valid tokens that have the person's name and act for nobody else. */
  function tokensToEnd(name: string) {
    const ownerOf = (hash: string) =>
      people.list().find((record) => record.keys.some(({ token }) => token === hash))?.name;
    return tokens
      .list()
      .filter(({ revoked, expiresAt }) => revoked !== true && expiresAt > components.peer.nowMs())
      .filter((token) => (ownerOf(token.hash) ?? foldName(token.name)) === name);
  }

  function revoke(names: readonly string[]) {
    return names.map((name) => tokens.revoke(name)).flatMap((result) => (result.ok ? result.value : []));
  }

  /** A guest's record is replaced, so that an earlier guest of that name keeps nothing. */
  function planKeys(name: string, keys: NameChange['keys'], limits?: GuestLimits): Checked<NameChange[]> {
    const known = people.find(name);
    if (known !== undefined && (known.kind === 'group' || Boolean(known.limits) !== Boolean(limits))) {
      return refuse('AMP-1213', `"${name}" is the name of a ${known.limits ? 'guest' : known.kind}.`, 'name');
    }
    // A guest reaches only the folders that the new token names.
    const free = people.checkNotRetired(name);
    if (!free.ok && limits === undefined) return free;
    const taken = keys.map(({ did }) => people.ownerOf(did)).find((owner) => owner && owner.name !== name);
    if (taken !== undefined) return refuse('AMP-1213', `That key belongs to ${taken.name}.`, 'keys');
    const kept = known === undefined || limits ? [] : people.validKeys(known);
    const all = [...kept.filter(({ did }) => !keys.some((key) => key.did === did)), ...keys];
    return accept([{ name, kind: 'person', keys: all, members: [], ...(limits && { limits }) }]);
  }

  function planHosted(given: readonly string[], isAdmitted: boolean): Checked<NameChange[]> {
    const before = people.listHosted();
    const unknown = given.find((member) =>
      isAdmitted ? !isDid(member) && people.find(member) === undefined : !before.includes(member),
    );
    if (unknown !== undefined) {
      return refuse(
        'AMP-1214',
        `No ${isAdmitted ? '' : 'admitted '}person, group or machine is called "${unknown}".`,
        'names',
      );
    }
    const others = before.filter((member) => !given.includes(member));
    return accept([people.planHosted(isAdmitted ? [...others, ...given] : others)]);
  }

  function plan(wanted: z.infer<typeof peopleChangeSchema>): Checked<NameChange[]> {
    if (wanted.change === 'hosted') return planHosted(wanted.names, wanted.isAdmitted);
    const { name } = wanted;
    if (wanted.change === 'add-keys') {
      return planKeys(
        name,
        wanted.keys.map((did) => ({ did })),
      );
    }
    const known = people.find(name);
    if (wanted.change === 'reuse') {
      return accept(known ? [] : [{ name, kind: 'person', keys: [], members: [] }]);
    }
    if (known === undefined && wanted.change !== 'join') {
      return refuse('AMP-1214', `There is no person or group "${name}".`, 'name');
    }
    const without = (group: NameRecord, gone: readonly string[]) => ({
      ...toChange(group),
      members: group.members.filter((member) => !gone.includes(member)),
    });
    if (wanted.change === 'remove') {
      return accept([
        ...people.groupsOf(name).map((group) => without(people.find(group)!, [name])),
        { name, kind: 'removed', keys: [], members: [] },
      ]);
    }
    if (known?.kind === 'person') return refuse('AMP-1213', `"${name}" is a person, not a group.`, 'name');
    const stranger = wanted.members.find((member) => people.find(member)?.kind !== 'person');
    if (stranger !== undefined) {
      return refuse('AMP-1214', `There is no person "${stranger}". See \`ampmesh people\`.`, 'members');
    }
    const outsider = wanted.members.find((member) => known?.members.includes(member) !== true);
    if (wanted.change === 'leave' && outsider !== undefined) {
      return refuse(
        'AMP-1214',
        `"${outsider}" is not in the group "${name}". See \`ampmesh group\`.`,
        'members',
      );
    }
    if (wanted.change === 'leave') return accept([without(known!, wanted.members)]);
    const members = [...new Set([...(known?.members ?? []), ...wanted.members])];
    return accept([{ name, kind: 'group', keys: [], members }]);
  }

  function sign(planned: Checked<NameChange[]>): Checked<readonly NameRecord[]> {
    if (operators.list().length > 0 && !operators.has(self)) {
      return refuse(
        'AMP-1220',
        'Only an operator node keeps people, groups and guests. Run the command there.',
      );
    }
    return planned.ok ? tokens.changeNames(planned.value) : planned;
  }

  /** Removing a person also revokes their tokens. */
  async function apply(wanted: z.infer<typeof peopleChangeSchema>): Promise<Checked<PeopleChanged>> {
    const removed = wanted.change === 'remove' ? people.find(wanted.name) : undefined;
    const held = removed === undefined ? [] : tokensOf(removed);
    const signed = sign(plan(wanted));
    if (!signed.ok) return signed;
    const records = revoke(held.map(({ name }) => name));
    return accept({ unheard: await mesh.tell({ names: signed.value, records }) });
  }

  /** The machines go first, because the person's record names them. So a removal that was interrupted can be repeated. */
  async function removePerson(name: string, keepsMachines: boolean): Promise<Checked<PeopleChanged>> {
    const allowed = sign(accept([]));
    if (!allowed.ok) return allowed;
    const known = people.find(name);
    if (known?.kind === 'group') {
      return refuse('AMP-1213', `"${name}" is a group, not a person. See \`ampmesh group delete\`.`, 'name');
    }
    const held = { groups: people.groupsOf(name), tokens: tokensToEnd(name).map((token) => token.name) };
    const machines = await endMachineAccess(components, name, keepsMachines);
    if (!machines.ok) return machines;
    const { unheard, ...ended } = machines.value;
    const signed = sign(known === undefined ? accept([]) : plan({ change: 'remove', name }));
    if (!signed.ok) return signed;
    const news = { names: signed.value, records: revoke(held.tokens) };
    const hasNews = news.names.length + news.records.length > 0;
    return accept({ unheard: hasNews ? await mesh.tell(news) : unheard, ended: { ...held, ...ended } });
  }

  return {
    list: (): readonly ShownName[] =>
      people
        .list()
        .map((record) => ({
          ...toChange(record),
          groups: people.groupsOf(record.name),
          tokens: tokensOf(record).map(({ name }) => name),
          keys: record.keys.flatMap(({ did, token }) => (token === undefined ? did : [])),
        }))
        .sort((a, b) => a.name.localeCompare(b.name)),
    /** Gives a person or a guest the key of a token. The caller notifies the other nodes. */
    addToken: (name: string, key: NameChange['keys'][number], limits?: GuestLimits) =>
      sign(planKeys(name, [key], limits)),
    async change(wanted: z.infer<typeof peopleChangeSchema>): Promise<Checked<PeopleChanged>> {
      if (wanted.change === 'remove' && wanted.machines !== undefined) {
        return removePerson(wanted.name, !wanted.machines);
      }
      if (wanted.change === 'add-keys' && wanted.machine !== undefined) {
        const node = await mesh.find(wanted.machine);
        if (!node.ok) return node;
        wanted.keys.push(node.value);
      }
      return apply(wanted);
    },
  };
}
