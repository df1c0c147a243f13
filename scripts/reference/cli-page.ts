/** Generates the command-line and settings reference pages. */
import type { Command } from 'commander';
import { createProgram } from '../../cli/main.ts';
import { describeDefault, settingNames, settings, toFlag, toVariable } from '../../server/settings.ts';
import { code, renderPage, renderTable } from './markdown.ts';

type Row = readonly [name: string, description: string];
/** The key is the joined row. Commands list the flag under its `label`. */
type CommonFlags = ReadonlyMap<string, { readonly label: string; readonly row: Row }>;

/** A flag that this many commands share is described once. */
const commonUsesMin = 10;

export async function renderCliPage(): Promise<string> {
  const program = await createProgram(undefined);
  const groups = Map.groupBy(listChildren(program), (command) => command.helpGroup().replace(':', ''));
  const common = findCommonFlags(program);

  return renderPage('Command-line reference', [
    'Data goes to stdout and messages go to stderr. `ampmesh COMMAND --help` also shows examples. ' +
      'For shell completion, add `source <(ampmesh completion bash)` to `~/.bashrc`; `zsh` works the same way.',
    '## Common flags',
    'Each command lists the common flags that it takes. A number marks another meaning of the same flag.',
    renderTable(
      ['Listed as', 'Flag', 'Description'],
      [...common.values()].map(({ label, row }) => [label, ...row]),
    ),
    ...[...groups].flatMap(([title, commands]) => [
      `## ${title}`,
      ...commands.flatMap((command) => renderCommand(command, 'ampmesh', common)),
    ]),
  ]);
}

function listChildren(command: Command): Command[] {
  return command
    .createHelp()
    .visibleCommands(command)
    .filter((child) => child.name() !== 'help');
}

function listFlags(command: Command): Row[] {
  const help = command.createHelp();
  const settingFlags = takesSettings(command) ? settingNames.map((name) => `--${toFlag(name)}`) : [];
  return help
    .visibleOptions(command)
    .filter(({ long = '' }) => long !== '--help' && !settingFlags.includes(long))
    .map((option) => [code(option.flags), help.optionDescription(option)]);
}

const takesSettings = (command: Command) => command.name() === 'node' && command.parent?.parent === null;

function listAllFlags(command: Command): Row[] {
  return listChildren(command).flatMap((child) => [...listFlags(child), ...listAllFlags(child)]);
}

function findCommonFlags(program: Command): CommonFlags {
  const frequent = [...Map.groupBy(listAllFlags(program), (row) => row.join()).values()]
    .filter((uses) => uses.length >= commonUsesMin)
    .map((uses) => uses[0]!);
  const byName = Map.groupBy(frequent, ([flag]) => flag.replace(/ <.*>/, ''));

  const labelled = [...byName].flatMap(([name, meanings]) =>
    meanings.map((row, index) => ({ label: index === 0 ? name : `${name} (${index + 1})`, row })),
  );
  return new Map(labelled.map((flag) => [flag.row.join(), flag]));
}

function renderCommand(command: Command, parent: string, common: CommonFlags): string[] {
  const path = `${parent} ${command.name()}`;
  const help = command.createHelp();
  const flags = listFlags(command);
  const labels = flags.flatMap((row) => common.get(row.join())?.label ?? []);
  const rows = [
    ...command.registeredArguments
      .filter(({ description }) => description !== '')
      .map((argument) => [code(argument.name()), help.argumentDescription(argument)]),
    ...flags.filter((row) => !common.has(row.join())),
  ];
  const summary = help.subcommandDescription(command);

  return [
    `### ${path}`,
    `${code(`${path} ${command.usage()}`)}: ${summary}.`,
    ...(takesSettings(command) ? ['Every [setting](settings.md) is also a flag of this command.'] : []),
    ...(rows.length > 0 ? [renderTable(['Argument or flag', 'Description'], rows)] : []),
    ...(labels.length > 0 ? [`[Common flags](#common-flags): ${labels.join(', ')}`] : []),
    ...listChildren(command).flatMap((child) => renderCommand(child, path, common)),
  ];
}

/** A description of more than two sentences is given in full in a paragraph below the table. */
export function renderSettingsPage(): string {
  const notes: string[] = [];
  const rows = settingNames.map((name) => {
    const { about } = settings[name];
    const text = `${about.replace(/^(?!libp2p)./, (first) => first.toUpperCase())}.`;
    const [summary, ...details] = text.split(/(?<=\.) /);
    const isLong = details.length > 1;
    if (isLong) notes.push(`**${code(name)}.** ${text}`);
    const fallback = describeDefault(name);
    return [
      code(name),
      fallback === '' ? '' : code(fallback),
      isLong ? `${summary} See below the table.` : text,
    ];
  });
  return renderPage('Node settings', [
    `You can give each setting in three ways: in the YAML configuration file, as a flag of \`ampmesh node\`, or as an environment variable. For example, the setting \`keepEvents\` has the flag \`--${toFlag('keepEvents')}\` and the variable \`${toVariable('keepEvents')}\`. Separate the items of a list with commas.`,
    `An environment variable can also point to a file that contains the value. Append \`_FILE\` to the variable's name, as in \`${toVariable('swarmKey')}_FILE=./secret.txt\`.`,
    'A flag overrides an environment variable, and an environment variable overrides the configuration file. A node also saves settings when you start it with `--join` or `--remember`. These saved settings override only the defaults. `ampmesh config show --origin` prints each value and shows where the value came from.',
    renderTable(['Setting', 'Default', 'Description'], rows),
    ...notes,
  ]);
}
