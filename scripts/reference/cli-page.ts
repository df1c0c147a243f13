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

export function renderSettingsPage(): string {
  const rows = settingNames.map((name) => {
    const { about, choices } = settings[name];
    const fallback = describeDefault(name);
    return [
      code(name),
      fallback === '' ? '' : code(fallback),
      choices === undefined ? about : `${about} (choices: ${choices.map(code).join(', ')})`,
    ];
  });
  return renderPage('Node settings', [
    `Each setting is a key of the YAML configuration file, a flag of \`ampmesh node\` and an environment variable. For example, \`keepEvents\` is also \`--${toFlag('keepEvents')}\` and \`${toVariable('keepEvents')}\`. To read a value from a file, append \`_FILE\` to the name of the variable and set the variable to the file's path.`,
    'A flag overrides an environment variable, and an environment variable overrides the configuration file. If none of them sets a value, the node uses the value that it saved with `--join` or `--remember`, or else the default. `ampmesh config show --origin` prints each value with its source. Separate the items of a list with commas.',
    renderTable(['Setting', 'Default', 'Description'], rows),
  ]);
}
