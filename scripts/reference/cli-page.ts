/** Generates the command-line and settings reference pages. */
import type { Command } from 'commander';
import { createProgram } from '../../cli/main.ts';
import { describeDefault, settingNames, settings, toFlag, toVariable } from '../../server/settings.ts';
import { code, renderPage, renderTable } from './markdown.ts';

type Row = readonly [name: string, description: string];

export async function renderCliPage(): Promise<string> {
  const program = await createProgram(undefined);
  const groups = Map.groupBy(listChildren(program), (command) => command.helpGroup().replace(':', ''));

  return renderPage('Command-line reference', [
    'Data goes to stdout and messages go to stderr. `ampmesh COMMAND --help` also shows examples. ' +
      'For shell completion, add `source <(ampmesh completion bash)` to `~/.bashrc`; `zsh` works the same way.',
    ...[...groups].flatMap(([title, commands]) => [
      `## ${title}`,
      ...commands.flatMap((command) => renderCommand(command, 'ampmesh')),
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

function renderCommand(command: Command, parentPath: string): string[] {
  const path = `${parentPath} ${command.name()}`;

  return [
    `### ${path}`,
    renderSummary(command, path),
    ...(takesSettings(command) ? ['Every [setting](settings.md) is also a flag of this command.'] : []),
    ...renderFlags(command),
    ...listChildren(command).flatMap((child) => renderCommand(child, path)),
  ];
}

/** Without arguments, the usage would only repeat the heading. */
function renderSummary(command: Command, path: string): string {
  const summary = command.createHelp().subcommandDescription(command);
  if (command.registeredArguments.length === 0) return `${summary[0]!.toUpperCase()}${summary.slice(1)}.`;

  const usage = command.usage().replace('[options] ', '');
  return `${code(`${path} ${usage}`)}: ${summary}.`;
}

/** The table of a command's arguments and flags, unless it has none. */
function renderFlags(command: Command): string[] {
  const help = command.createHelp();
  const argumentRows = command.registeredArguments
    .filter(({ description }) => description !== '')
    .map((argument) => [code(argument.name()), help.argumentDescription(argument)]);
  const rows = [...argumentRows, ...listFlags(command)];
  if (rows.length === 0) return [];

  const title = argumentRows.length > 0 ? 'Argument or flag' : 'Flag';
  return [renderTable([title, 'Description'], rows)];
}

/** A description of more than two sentences continues in a paragraph below the table. */
export function renderSettingsPage(): string {
  const notes: string[] = [];
  const rows = settingNames.map((name) => {
    const { about } = settings[name];
    const text = `${about.replace(/^(?!libp2p)./, (first) => first.toUpperCase())}.`;
    const [summary, ...details] = text.split(/(?<=\.) /);
    const isLong = details.length > 1;
    if (isLong) notes.push(`**${code(name)}.** ${details.join(' ')}`);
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
