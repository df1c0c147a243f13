/** `ampmesh people` and `group`: the names with which owners share private folders. */
import type { Command } from 'commander';
import type { PeopleChanged, ShownName } from '../../node/operator/index.ts';
import { isDid } from '../../protocol/did.ts';
import { AmpError } from '../../protocol/errors.ts';
import { callAsOperator, type OperatorFlags, printUnheard, withOperatorFlags } from '../operator-calls.ts';
import { json, print, table } from '../screen.ts';
import { createToken } from './token.ts';

interface AddFlags extends OperatorFlags {
  readonly machine?: string;
  readonly key?: string;
  readonly until: string;
}

export function addPeopleCommands(program: Command): void {
  const people = program
    .command('people')
    .summary('name the people with whom folders can be shared')
    .addHelpText(
      'before',
      `Examples:
  ampmesh people add dana                     prints Dana's token, once
  ampmesh people add dana --machine laptop    everything on that node acts for Dana
  ampmesh people remove dana

See docs/private-folders.md.
`,
    );
  withOperatorFlags(people.command('list', { isDefault: true }).summary('list the people and guests')).action(
    (flags: OperatorFlags) => list('person', flags),
  );
  withOperatorFlags(
    people.command('add <name>').summary('add a person, or a further machine or key of a person'),
  )
    .option('--machine <node>', 'name or DID of a node that only this person uses. No token is created')
    .option('--key <did>', 'an id that "ampmesh whoami" prints. No token is created')
    .option('--until <when>', 'when the token expires: a date, or a duration such as 30d', '365d')
    .action(add);
  withOperatorFlags(
    people.command('remove <name>').summary('remove a person, and revoke their tokens'),
  ).action((name: string, flags: OperatorFlags) =>
    change(flags, { change: 'remove', name }, `Removed ${name}.`),
  );

  const group = program
    .command('group')
    .summary('keep groups of people')
    .addHelpText(
      'before',
      'Examples:\n  ampmesh group add finance dana erik\n  ampmesh group remove finance erik\n',
    );
  withOperatorFlags(group.command('list', { isDefault: true }).summary('list the groups')).action(
    (flags: OperatorFlags) => list('group', flags),
  );
  withOperatorFlags(
    group.command('add <group> <people...>').summary('add people to a new or existing group'),
  ).action(joinGroup);
  withOperatorFlags(group.command('remove <group> <people...>').summary('remove people from a group')).action(
    (name: string, members: string[], flags: OperatorFlags) =>
      change(flags, { change: 'leave', name, members }, `Removed ${members.join(', ')} from ${name}.`),
  );
  withOperatorFlags(group.command('delete <group>').summary('delete a group; its people stay')).action(
    (name: string, flags: OperatorFlags) => change(flags, { change: 'remove', name }, `Deleted ${name}.`),
  );
}

async function add(name: string, flags: AddFlags): Promise<void> {
  const { machine, key } = flags;
  if ((machine ?? key) === undefined) return createToken({ ...flags, name, may: 'join', person: name });
  if (key !== undefined && !isDid(key))
    throw new AmpError('AMP-1502', '--key takes a DID, as `ampmesh whoami` prints it.');
  const wanted = { change: 'add-keys', name, keys: key === undefined ? [] : [key], machine };
  await change(flags, wanted, `${machine ?? key} now acts for ${name}.`);
}

async function joinGroup(name: string, members: readonly string[], flags: OperatorFlags): Promise<void> {
  const known = await callAsOperator<ShownName[]>(flags, 'GET /people');
  const group = known.some((one) => one.name === name) ? name : `the new group ${name}`;
  const guests = known.filter((one) => members.includes(one.name) && one.limits !== undefined);
  const limits = guests.map(
    (one) => ` The guest ${one.name} still reaches only the folders that the token names.`,
  );
  await change(
    flags,
    { change: 'join', name, members },
    `Added ${members.join(', ')} to ${group}.${limits.join('')}`,
  );
}

async function change(flags: OperatorFlags, wanted: object, summary: string): Promise<void> {
  const done = await callAsOperator<PeopleChanged>(flags, 'POST /people', wanted);
  if (flags.json === true) return print(json(done));
  print(summary);
  printUnheard(done.unheard);
}

async function list(kind: ShownName['kind'], flags: OperatorFlags): Promise<void> {
  const all = (await callAsOperator<ShownName[]>(flags, 'GET /people')).filter((one) => one.kind === kind);
  if (flags.json === true) return print(json(all));
  if (all.length === 0) return print('none');
  if (kind === 'group')
    return print(
      table(
        ['group', 'people'],
        all.map(({ name, members }) => [name, members.join(', ')]),
      ),
    );
  const rows = all.map(({ name, limits, groups, tokens, keys }) => [
    limits === undefined ? name : `${name} (guest)`,
    groups.join(', '),
    tokens.join(', '),
    keys.map((did) => `…${did.slice(-8)}`).join(', '),
  ]);
  print(table(['person', 'groups', 'valid tokens', 'machines and keys'], rows));
}
