/** Generates the command-line and settings reference pages. */
import type { Command } from 'commander';
import { createProgram } from '../../cli/main.ts';
import { describeDefault, settingNames, settings, toFlag, toVariable } from '../../server/settings.ts';
import { code, renderPage, renderTable } from './markdown.ts';

type Row = readonly [name: string, description: string];

/** A flag with one description in this many commands is listed once. Fewer repeats are easier to read in place. */
const sharedUsesMin = 10;

/** The label of each shared flag, by its row as text. */
type SharedFlags = ReadonlyMap<string, string>;

export async function renderCliPage(): Promise<string> {
  const program = await createProgram(undefined);
  const groups = Map.groupBy(listChildren(program), (command) => command.helpGroup().replace(':', ''));
  const sharedRows = listSharedFlags(program);

  const shared = new Map(sharedRows.map(({ row, label }) => [String(row), label]));
  return renderPage('Command-line reference', [
    'Data goes to stdout and messages go to stderr. ' +
      'For shell completion, add `source <(ampmesh completion bash)` to `~/.bashrc`; `zsh` works the same way.',
    '## Shared flags',
    'Many commands take these flags, and name them below their own. A number marks a variant of a flag.',
    renderTable(
      ['Flag', 'Description'],
      sharedRows.map(({ row: [flags, description], variant }) => [flags + variant, description]),
    ),
    ...[...groups].flatMap(([title, commands]) => [
      `## ${title}`,
      ...commands.flatMap((command) => renderCommand(command, 'ampmesh', shared)),
    ]),
  ]);
}

function listSharedFlags(program: Command) {
  const listAll = (command: Command): Row[] => [
    ...listFlags(command),
    ...listChildren(command).flatMap(listAll),
  ];
  const rows = [...Map.groupBy(listAll(program), String).values()]
    .filter((uses) => uses.length >= sharedUsesMin)
    .toSorted((first, other) => other.length - first.length)
    .map((uses) => uses[0]!);

  return [...Map.groupBy(rows, ([flags]) => /--[\w-]+/.exec(flags)![0])].flatMap(([name, variants]) =>
    variants.map((row, at) => {
      const variant = at === 0 ? '' : ` (${at + 1})`;
      return { row, variant, label: code(name) + variant };
    }),
  );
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

function renderCommand(command: Command, parentPath: string, shared: SharedFlags): string[] {
  const path = `${parentPath} ${command.name()}`;

  return [
    `### ${path}`,
    renderSummary(command, path),
    ...(takesSettings(command) ? ['Every [setting](settings.md) is also a flag of this command.'] : []),
    ...renderExamples(command),
    ...renderFlags(command, shared),
    ...listChildren(command).flatMap((child) => renderCommand(child, path, shared)),
  ];
}

/** Without arguments, the usage would only repeat the heading. */
function renderSummary(command: Command, path: string): string {
  const summary = command.createHelp().subcommandDescription(command);
  if (command.registeredArguments.length === 0) return `${summary[0]!.toUpperCase()}${summary.slice(1)}.`;

  const usage = command.usage().replace('[options] ', '');
  return `${code(`${path} ${usage}`)}: ${summary}.`;
}

/** The examples and notes that `--help` prints above the usage. */
function renderExamples(command: Command): string[] {
  let help = '';
  command.configureOutput({ writeOut: (text) => (help += text) }).outputHelp();
  const examples = help.split(/^Usage: /m)[0]!.trim();
  return examples === '' ? [] : [`\`\`\`text\n${examples}\n\`\`\``];
}

/** The table of a command's own arguments and flags, and the names of its shared flags. */
function renderFlags(command: Command, shared: SharedFlags): string[] {
  const help = command.createHelp();
  const argumentRows = command.registeredArguments
    .filter(({ description }) => description !== '')
    .map((argument) => [code(argument.name()), help.argumentDescription(argument)]);
  const flags = listFlags(command);
  const rows = [...argumentRows, ...flags.filter((row) => !shared.has(String(row)))];
  const labels = flags.flatMap((row) => shared.get(String(row)) ?? []);

  const title = argumentRows.length > 0 ? 'Argument or flag' : 'Flag';
  return [
    ...(rows.length > 0 ? [renderTable([title, 'Description'], rows)] : []),
    ...(labels.length > 0 ? [`[Shared flags](#shared-flags): ${labels.join(', ')}.`] : []),
  ];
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
