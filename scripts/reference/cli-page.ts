/** Generates the command-line and settings reference pages. */
import type { Command } from 'commander';
import { createProgram } from '../../cli/main.ts';
import { describeDefault, settingNames, settings, toFlag, toVariable } from '../../server/settings.ts';
import { code, renderPage, renderTable } from './markdown.ts';

type Row = readonly [name: string, description: string];
/** The key is the joined row. Commands list the flag under its `label`. */
type CommonFlags = ReadonlyMap<string, { readonly label: string; readonly row: Row }>;

interface Page {
  readonly common: CommonFlags;
  /** By joined row: the first command on the page that describes this flag. */
  readonly describedAt: Map<string, string>;
}

interface Parent {
  readonly path: string;
  /** The common flags that the page states once for its subcommands. */
  readonly labels: string;
}

/** A link replaces the flags of an earlier command if their rows have this many characters. */
const linkedCharsMin = 120;
/** A flag that this many commands share is described once. */
const commonUsesMin = 10;

export async function renderCliPage(): Promise<string> {
  const program = await createProgram(undefined);
  const groups = Map.groupBy(listChildren(program), (command) => command.helpGroup().replace(':', ''));
  const common = findCommonFlags(program);
  const page: Page = { common, describedAt: new Map() };

  return renderPage('Command-line reference', [
    'Data goes to stdout and messages go to stderr. `ampmesh COMMAND --help` also shows examples. ' +
      'For shell completion, add `source <(ampmesh completion bash)` to `~/.bashrc`; `zsh` works the same way.',
    '## Common flags',
    'Each command lists the common flags that it takes. A subcommand without a list takes those that its ' +
      'parent lists for subcommands. A number marks another meaning of the same flag.',
    renderTable(
      ['Listed as', 'Flag', 'Description'],
      [...common.values()].map(({ label, row }) => [label, ...row]),
    ),
    ...[...groups].flatMap(([title, commands]) => [
      `## ${title}`,
      ...commands.flatMap((command) => renderCommand(command, { path: 'ampmesh', labels: '' }, page)),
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

const nameOf = ([flag]: Row) => flag.replace(/ <.*>/, '');

function findCommonFlags(program: Command): CommonFlags {
  const frequent = [...Map.groupBy(listAllFlags(program), (row) => row.join()).values()]
    .filter((uses) => uses.length >= commonUsesMin)
    .map((uses) => uses[0]!);
  const byName = Map.groupBy(frequent, nameOf);

  const labelled = [...byName].flatMap(([name, meanings]) =>
    meanings.map((row, index) => ({ label: index === 0 ? name : `${name} (${index + 1})`, row })),
  );
  return new Map(labelled.map((flag) => [flag.row.join(), flag]));
}

function listCommonLabels(command: Command, common: CommonFlags): string {
  const labels = listFlags(command).flatMap((row) => common.get(row.join())?.label ?? []);
  return labels.join(', ');
}

/** The common flags that more than half of several subcommands share, or an empty text. */
function findSharedLabels(children: readonly Command[], common: CommonFlags): string {
  for (const [labels, users] of Map.groupBy(children, (child) => listCommonLabels(child, common))) {
    if (users.length > 1 && users.length > children.length / 2) return labels;
  }
  return '';
}

function renderCommand(command: Command, parent: Parent, page: Page): string[] {
  const path = `${parent.path} ${command.name()}`;
  const children = listChildren(command);
  const labels = listCommonLabels(command, page.common);
  const shared = findSharedLabels(children, page.common);

  return [
    `### ${path}`,
    renderSummary(command, path),
    ...(takesSettings(command) ? ['Every [setting](settings.md) is also a flag of this command.'] : []),
    ...renderOwnFlags(command, path, page),
    ...(labels === parent.labels ? [] : [`[Common flags](#common-flags): ${labels || 'none'}`]),
    ...(shared === '' ? [] : [`[Common flags](#common-flags) of its subcommands: ${shared}`]),
    ...children.flatMap((child) => renderCommand(child, { path, labels: shared }, page)),
  ];
}

/** Without arguments, the usage would only repeat the heading. */
function renderSummary(command: Command, path: string): string {
  const summary = command.createHelp().subcommandDescription(command);
  if (command.registeredArguments.length === 0) return `${summary[0]!.toUpperCase()}${summary.slice(1)}.`;

  const usage = command.usage().replace('[options] ', '');
  return `${code(`${path} ${usage}`)}: ${summary}.`;
}

/** The table of arguments and flags, and links to the flags that earlier commands describe. */
function renderOwnFlags(command: Command, path: string, { common, describedAt }: Page): string[] {
  const flags = listFlags(command).filter((row) => !common.has(row.join()));
  const links: string[] = [];
  const linked: Row[] = [];

  for (const [earlier, rows] of Map.groupBy(flags, (row) => describedAt.get(row.join()))) {
    if (earlier === undefined) {
      for (const row of rows) describedAt.set(row.join(), path);
    } else if (rows.join().length >= linkedCharsMin) {
      const link = `[${code(earlier)}](#${earlier.replaceAll(' ', '-')})`;
      links.push(`Flags as in ${link}: ${rows.map(nameOf).join(', ')}`);
      linked.push(...rows);
    }
  }

  const help = command.createHelp();
  const argumentRows = command.registeredArguments
    .filter(({ description }) => description !== '')
    .map((argument) => [code(argument.name()), help.argumentDescription(argument)]);
  const rows = [...argumentRows, ...flags.filter((row) => !linked.includes(row))];
  if (rows.length <= 1) return [...rows.map(([name, about]) => `- ${name}: ${about}`), ...links];

  const title = argumentRows.length > 0 ? 'Argument or flag' : 'Flag';
  return [renderTable([title, 'Description'], rows), ...links];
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
