/** Generates the command-line and settings reference pages. */
import type { Command } from 'commander';
import { createProgram } from '../../cli/main.ts';
import { describeDefault, settingNames, settings, toFlag, toVariable } from '../../server/settings.ts';
import { code, renderPage, renderTable } from './markdown.ts';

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

function renderCommand(command: Command, parent: string): string[] {
  const path = `${parent} ${command.name()}`;
  const help = command.createHelp();
  const settingFlags = path === 'ampmesh node' ? settingNames.map((name) => `--${toFlag(name)}`) : [];
  const rows = [
    ...command.registeredArguments
      .filter(({ description }) => description !== '')
      .map((argument) => [code(argument.name()), help.argumentDescription(argument)]),
    ...help
      .visibleOptions(command)
      .filter(({ long = '' }) => long !== '--help' && !settingFlags.includes(long))
      .map((option) => [code(option.flags), help.optionDescription(option)]),
  ];
  const summary = help.subcommandDescription(command);
  return [
    `### ${path}`,
    `${code(`${path} ${command.usage()}`)}: ${summary}.`,
    ...(settingFlags.length > 0 ? ['Every [setting](settings.md) is also a flag of this command.'] : []),
    ...(rows.length > 0 ? [renderTable(['Argument or flag', 'Description'], rows)] : []),
    ...listChildren(command).flatMap((child) => renderCommand(child, path)),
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
