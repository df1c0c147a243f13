/** `ampmesh people` and `group`: the names with which owners share private folders. */
import type { Command } from 'commander';
import type { PeopleChanged, ShownName } from '../../node/operator/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { isDid } from '../../protocol/identity/did.ts';
import { admitFirstPerson } from '../access/first-person.ts';
import { planGroup } from '../access/planned-changes.ts';
import { refuseBreakingChange } from '../access/show.ts';
import {
  callAsOperator,
  describeUnerased,
  type OperatorFlags,
  printUnheard,
  showMachine,
  withOperatorFlags,
} from '../connect/operator-calls.ts';
import { exitCodes } from '../terminal/exit.ts';
import { json, print, table } from '../terminal/screen.ts';
import { createToken } from './token.ts';

interface AddFlags extends OperatorFlags {
  readonly machine?: string;
  readonly key?: string;
  readonly until: string;
  readonly reuse?: boolean;
  readonly yes?: boolean;
}

const listedMax = 12;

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

See docs/set-up-a-team.md#keep-sources-private.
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
    .option('--reuse', 'give a removed person their name back, with every audience that still has it')
    .option('--yes', 'let the first person read the shares that are open')
    .action(add);
  withOperatorFlags(
    people
      .command('remove <name>')
      .summary("end all of a person's access: their tokens, groups, invitations and machines"),
  )
    .option('--keep-machines', "leave the person's machines in the mesh, for example to pass them on")
    .action(remove);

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
  withOperatorFlags(group.command('add <group> <people...>').summary('add people to a new or existing group'))
    .option('--force', 'ignore the expectations of other machines')
    .action(joinGroup);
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
  await admitFirstPerson(name, flags);
  if (flags.reuse === true) await callAsOperator(flags, 'POST /people', { change: 'reuse', name });
  if ((machine ?? key) === undefined) return createToken({ ...flags, name, may: 'join', person: name });
  if (key !== undefined && !isDid(key)) {
    throw new AmpError('AMP-1502', '--key takes a DID, as `ampmesh whoami` prints it.');
  }
  const wanted = { change: 'add-keys', name, keys: key === undefined ? [] : [key], machine };
  await change(flags, wanted, `${machine ?? key} now acts for ${name}.`);
}

async function remove(
  name: string,
  flags: OperatorFlags & { readonly keepMachines?: boolean },
): Promise<void> {
  const wanted = { change: 'remove', name, machines: flags.keepMachines !== true };
  const done = await callAsOperator<PeopleChanged>(flags, 'POST /people', wanted);
  const {
    tokens = [],
    groups = [],
    invitations = [],
    machines = [],
    trusted = [],
    kept = [],
    operators = [],
    unassigned = [],
  } = done.ended ?? {};
  if (operators.length > 0) process.exitCode = exitCodes.failure;
  if (flags.json === true) return print(json(done));
  const lists = {
    'Revoked tokens': tokens,
    'Revoked invitations': invitations,
    'Left groups': groups,
    'Removed machines': machines.map(showMachine),
  };
  print(operators.length === 0 ? `Removed ${name}.` : `${name} still has access.`);
  for (const [what, items] of Object.entries(lists)) {
    if (items.length > 0) print(`  ${what}: ${items.join(', ')}`);
  }
  if (machines.length > 0) {
    print(
      'The folders and models of those machines have left too. "ampmesh queue keepers" shows who stores the queues now.',
      describeUnerased(machines),
    );
  }
  print(
    `${name} keeps the answers, passages and files that they received. To list those of a machine, run there: ampmesh access log --person ${name}`,
    `Audiences that name ${name} are not changed, so the name is retired, and no newcomer can get it.`,
  );
  for (const machine of [...machines, ...kept]) {
    const work = trusted.some(({ did }) => did === machine.did)
      ? 'It was trusted, so it may also hold everybody’s stored jobs, queues, state and deployed code.'
      : 'While it was personal, it stored nobody else’s jobs, queues, state or deployed code.';
    print(
      `The disk of ${showMachine(machine)} keeps the mesh's recent questions, the commons, and the work of its own agents. ${work}`,
    );
  }
  for (const machine of kept) {
    print(
      `${showMachine(machine)} stays in the mesh. Whoever has it can still read every folder that is not private, and keeps the ended private jobs until "ampmesh purge".`,
      `  To end that, run: ampmesh purge; ampmesh mesh remove ${machine.did.slice(-8)}`,
    );
  }
  for (const operator of operators) {
    print(
      `NOT ENDED: ${showMachine(operator)} is an operator, and keeps all access. On another operator node, run:`,
      `  ampmesh mesh operators remove ${operator.did.slice(-8)} && ampmesh mesh remove ${operator.did.slice(-8)}`,
    );
  }
  if (unassigned.length > 0) {
    print(
      `These machines belong to no person, and stay: ${unassigned.slice(0, listedMax).map(showMachine).join(', ')}${unassigned.length > listedMax ? ', …' : ''}.`,
      `If ${name} uses one, run: ampmesh mesh remove NODE`,
    );
  }
  // If nothing was left to revoke, other nodes may not have been contacted, so report no confirmation.
  if (done.unheard.length + Object.values(lists).flat().length > 0) printUnheard(done.unheard);
}

async function joinGroup(
  name: string,
  members: readonly string[],
  flags: OperatorFlags & { readonly force?: boolean },
): Promise<void> {
  await refuseBreakingChange(flags, planGroup(name, members), flags.force !== true);
  const known = await callAsOperator<ShownName[]>(flags, 'GET /people');
  const group = known.some((shownName) => shownName.name === name.toLowerCase())
    ? name
    : `the new group ${name}`;
  const guests = known.filter(
    (shownName) => members.includes(shownName.name) && shownName.limits !== undefined,
  );
  const limits = guests.map(
    (guest) => ` The guest ${guest.name} still reaches only the folders that the token names.`,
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
  const all = (await callAsOperator<ShownName[]>(flags, 'GET /people')).filter((name) => name.kind === kind);
  if (flags.json === true) return print(json(all));
  if (all.length === 0) return print('none');
  if (kind === 'group') {
    return print(
      table(
        ['group', 'people'],
        all.map(({ name, members }) => [name, members.join(', ')]),
      ),
    );
  }
  const rows = all.map(({ name, limits, groups, tokens, keys }) => [
    limits === undefined ? name : `${name} (guest)`,
    groups.join(', '),
    tokens.join(', '),
    keys.map((did) => `…${did.slice(-8)}`).join(', '),
  ]);
  print(table(['person', 'groups', 'valid tokens', 'machines and keys'], rows));
}
