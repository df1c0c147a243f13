/** Gives the commands of a manual to the current parser, and runs none of them. */
import type { EventEmitter } from 'node:events';
import { type Command, CommanderError } from 'commander';
import { parseArgsStringToArgv } from 'string-argv';
import { createProgram } from '../../../cli/main.ts';
import { createAgentKey } from '../../../client.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { listBlocks, type Page } from './manual.ts';

/** `ampmesh` and its words, up to a comment, a redirection or the next command. */
const commandPattern =
  /(?:^ *|\$ |\$\(|[|;&] |do |-- |-c ')ampmesh ((?:"(?:\\.|[^"\\])*"|'[^'\n]*'|[^\n|;&<>)#'"])+)/gm;

/** The value of shell variables such as `$ADA_DID`. */
const { did } = await createAgentKey();

/** Returns the whole commands of the shell blocks, without the word `ampmesh`. */
export function listCommands(pages: readonly Page[]): readonly string[] {
  const scripts = pages.flatMap((page) => [
    ...listBlocks(page, 'sh'),
    ...listBlocks(page, 'console').flatMap((block) => block.match(/^\$ .*/gm) ?? []),
  ]);
  const found = scripts.flatMap((script) => [...simplify(script).matchAll(commandPattern)]);
  const lines = found.map(([, words]) => words!.trim());

  // `add` keeps these commands running, and its own parser takes any words for them.
  const added = lines.flatMap(
    (line) => /^add (?:--\w+ \S+ )*((?:queue|land|agent) .*)/.exec(line)?.[1] ?? [],
  );
  return [...new Set([...lines, ...added])];
}

/** Joins continued lines, fills in ids, and removes `2>` and the variables that hold further flags. */
function simplify(script: string): string {
  return script
    .replaceAll('\\\n', '')
    .replaceAll(/\$\(cat \S+\)/g, 'ID')
    .replaceAll(/ 2>| \$LLM\b| "\$\{@:2\}"/g, ';');
}

/** Returns the commands within sentences and tables. They may lack arguments, or have placeholders. */
export function listMentions(pages: readonly Page[]): readonly string[] {
  const found = pages.flatMap(({ text }) => [...text.matchAll(/`ampmesh ([^`\n]+)`/g)]);
  return [...new Set(found.map(([, words]) => words!))];
}

/** Returns the program with all commands, which neither act nor print. */
export async function createParser(): Promise<Command> {
  const program = await createProgram(undefined);
  // With this listener, the program would report an unknown command itself instead of throwing.
  (program as unknown as EventEmitter).removeAllListeners('command:*');

  function disarm(command: Command): void {
    command.exitOverride().configureOutput({ writeOut: () => undefined, writeErr: () => undefined });
    // An action would make a mere group of commands take any word.
    if (Reflect.get(command, '_actionHandler')) command.action(() => undefined);
    command.commands.forEach(disarm);
  }
  disarm(program);
  return program;
}

export async function findRefusal(
  parser: Command,
  line: string,
): Promise<CommanderError | AmpError | undefined> {
  const words = parseArgsStringToArgv(line.replaceAll('\\"', '').replaceAll(/\$\w+_DID/g, did));
  try {
    await parser.parseAsync(words, { from: 'user' });
    return undefined;
  } catch (error) {
    if (error instanceof CommanderError) return error.exitCode === 0 ? undefined : error;
    if (error instanceof AmpError) return error;
    throw error;
  }
}

export interface ReferenceEntry {
  /** Such as `queue add`, or `queue add --from`. */
  readonly name: string;
  /** Why the parser no longer takes all that the entry shows. */
  readonly problem: string | undefined;
}

/** Compares each command and flag of `docs/reference/cli.md` with the parser. */
export function compareReference(parser: Command, page: string): readonly ReferenceEntry[] {
  return page
    .split(/^#+ ampmesh /m)
    .slice(1)
    .flatMap((section) => {
      const name = section.slice(0, section.indexOf('\n'));
      const command = findCommand(parser, name.split(' '));
      if (command === undefined) return { name, problem: 'The command is gone.' };

      const usage = /^`ampmesh (.*?)`/m.exec(section)?.[1] ?? '';
      const flags = [...section.matchAll(/^\| `(-.*?)` \|(.*)/gm)].map(([, flags, description]) => ({
        name: `${name} ${/--[\w-]+|-\w$/.exec(flags!)?.[0] ?? flags}`,
        problem: compareFlag(command, flags!, description!),
      }));
      const shared = (/^\[Shared flags\].*/m.exec(section)?.[0].match(/(?<=`)--[\w-]+/g) ?? []).map(
        (flag) => ({
          name: `${name} ${flag}`,
          problem: command.options.some(({ long }) => long === flag) ? undefined : 'The flag is gone.',
        }),
      );
      return [{ name, problem: compareArguments(command, usage) }, ...flags, ...shared];
    });
}

function findCommand(parent: Command, [name, ...rest]: readonly string[]): Command | undefined {
  if (name === undefined) return parent;
  const command = parent.commands.find((command) => [command.name(), ...command.aliases()].includes(name));
  return command && findCommand(command, rest);
}

function compareArguments({ registeredArguments: current }: Command, usage: string): string | undefined {
  const shown = usage.replace('[command]', '').match(/[<[]\S+/g) ?? [];
  const requiredCount = shown.filter((word) => word.startsWith('<')).length;
  if (current.filter(({ required }) => required).length > requiredCount) return 'It needs more arguments.';

  const countMax = shown.at(-1)?.includes('...') ? Infinity : shown.length;
  return current.at(-1)?.variadic || current.length >= countMax ? undefined : 'It takes fewer arguments.';
}

function compareFlag(command: Command, flags: string, description: string): string | undefined {
  const names = flags.match(/(?<=^| )--?[\w-]+/g)!;
  const option = command.options.find(({ short, long }) =>
    names.every((name) => name === short || name === long),
  );
  if (option === undefined) return 'The flag is gone.';

  if (option.required && !flags.includes('<')) return 'It needs a value.';
  if (!option.required && !option.optional && /[<[]/.test(flags)) return 'It takes no value.';

  const choices = /\(choices: (.*?)(?:, default|\))/.exec(description)?.[1]?.match(/[\w-]+/g) ?? [];
  const lost = choices.filter((choice) => option.argChoices?.includes(choice) === false);
  return lost.length > 0 ? `It refuses ${lost.join(', ')}.` : undefined;
}
