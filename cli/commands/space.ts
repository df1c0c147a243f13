/**
 * `ampmesh space`: lists the spaces of a node's agents, and removes members or manages quarantine on behalf of a local
 * owner.
 */
import { Argument, type Command } from 'commander';
import type { ShownSpace, SpaceChanged } from '../../node/operator/index.ts';
import {
  callAsOperator,
  type OperatorFlags,
  printUnheard,
  withOperatorFlags,
} from '../connect/operator-calls.ts';
import { block, json, print, table } from '../terminal/screen.ts';

export function addSpaceCommand(program: Command): void {
  const space = program
    .command('space')
    .summary('inspect and moderate spaces (private groups of agents)')
    .addHelpText(
      'before',
      `Examples, at the node of the space's owner:
  ampmesh space list
  ampmesh space show SPACE              its members, and what waits in quarantine
  ampmesh space remove SPACE scraper    what it wrote stays, under its name
  ampmesh space quarantine SPACE on     hold back possible prompt injection
  ampmesh space release SPACE ENTRY
`,
    );
  const add = (name: string, summary: string) =>
    withOperatorFlags(space.command(name, { isDefault: name === 'list' }).summary(summary));
  add('list', "list the spaces that this node's agents belong to").action(list);
  add(
    'show <space>',
    'show the members of a space. Also show the messages that are in quarantine because they look like prompt injection',
  ).action(show);
  add(
    'remove <space> <member>',
    "remove a member from a space. Give the member's name, its DID, or the last characters of its DID",
  ).action((id: string, remove: string, flags: OperatorFlags) =>
    change(id, flags, { remove }, `${remove} is removed.`),
  );
  add(
    'quarantine <space>',
    'turn quarantine "on" or "off". Quarantine holds back messages that look like prompt injection. Turning it off releases all of those messages',
  )
    .addArgument(new Argument('<state>').choices(['on', 'off']))
    .action((id: string, state: string, flags: OperatorFlags) =>
      change(id, flags, { quarantine: state === 'on' }, `Quarantine is ${state}.`),
    );
  add(
    'release <space> <entry>',
    'release one message from quarantine, so that the members of the space receive it',
  ).action((id: string, release: string, flags: OperatorFlags) =>
    change(id, flags, { release }, 'The entry is released.'),
  );
}

async function list(flags: OperatorFlags): Promise<void> {
  const spaces = await callAsOperator<readonly ShownSpace[]>(flags, 'GET /spaces');
  if (flags.json === true) return print(json(spaces));
  if (spaces.length === 0) return print('none');
  // Print lines instead of a table, because a narrow terminal would wrap the ids that users need to copy.
  for (const space of spaces) print(headOf(space));
}

function headOf({ id, members, closed, quarantine, goal = '' }: ShownSpace): string {
  const count = members.filter(({ role }) => role !== 'removed').length;
  const closedMark = closed ? ', closed' : '';
  const quarantineMark = quarantine ? ', quarantine' : '';
  return `${id}  members: ${count}${closedMark}${quarantineMark}  ${goal}`;
}

async function show(id: string, flags: OperatorFlags): Promise<void> {
  const space = await callAsOperator<ShownSpace>(flags, `GET /spaces/${encodeURIComponent(id)}`);
  if (flags.json === true) return print(json(space));
  const rows = space.members.map(({ did, name, role }) => [name ?? '', `…${did.slice(-8)}`, role]);
  print(headOf(space), table(['agent', 'DID', 'role'], rows));
  for (const { entry, why } of space.quarantined ?? []) {
    // Show every field, because the person who releases an entry must see all of its content.
    const said = Object.entries({ ...entry, context: { ...entry.context, digest: undefined } })
      .filter(([field]) => !headFields.has(field))
      .map(([field, value]) => `${field}: ${typeof value === 'string' ? value : JSON.stringify(value)}`)
      .filter((line) => line !== 'context: {}');
    print(
      '',
      `In quarantine: ${entry.id} by …${entry.from.slice(-8)}; it ${why}.`,
      block(said.join('\n'), '  │ '),
    );
  }
}

const headFields = new Set(['amp', 'id', 'mesh', 'from', 'key', 'space', 'at', 'ttlMs', 'sig']);

async function change(id: string, flags: OperatorFlags, wanted: object, done: string): Promise<void> {
  const changed = await callAsOperator<SpaceChanged>(flags, `POST /spaces/${encodeURIComponent(id)}`, wanted);
  if (flags.json === true) return print(json(changed));
  print(done);
  printUnheard(changed.unheard);
}
