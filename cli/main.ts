/** The command line: `ampmesh <command>`. Data goes to stdout, messages to stderr. */
import { Command, CommanderError } from 'commander';
import { followSupervisor } from '../node/local/follow-supervisor.ts';
import { separateHost } from '../node/local/shared-home.ts';
import { markStarting } from '../node/local/starting-nodes.ts';
import { readProjectVersion } from '../node/package-info.ts';
import { AmpError } from '../protocol/errors.ts';
import { suggest } from '../protocol/formatting/suggest.ts';
import { commandGroups, commandModules, mainCommands } from './commands/index.ts';
import { joinRepeatedLists } from './flags/repeated-lists.ts';
import { exitCodeOf, exitCodes, findClockProblem, reportError } from './terminal/exit.ts';
import { block, note } from './terminal/screen.ts';

const helpWords = ['help', '--help', '-h'];
const versionWords = ['--version', '-V'];

export async function main(args: readonly string[]): Promise<void> {
  process.stdout.on('error', exitOnOutputError);
  followSupervisor();
  try {
    separateHost();
    // Before its modules load, which is most of the time that a start takes.
    if (args[0] === 'node' && !args.includes('--help')) markStarting();
    const needsNoCommand = args.every((word) => helpWords.includes(word)) || versionWords.includes(args[0]!);
    const program = needsNoCommand
      ? createOverview()
      : await createProgram(args[0] === 'help' ? args[1] : args[0]);
    if (args[1] === '--all' && helpWords.includes(args[0]!)) return program.outputHelp();
    // Commander's `help` reads only one name.
    const described = args[0] === 'help' && args.length > 2 ? findCommand(program, args.slice(1)) : undefined;
    if (described !== undefined) return described.outputHelp();
    await program.parseAsync([...args], { from: 'user' });
    if (process.exitCode && args[0] !== 'doctor') noteClock(await findClockProblem());
  } catch (error) {
    if (error instanceof CommanderError) {
      process.exitCode = error.exitCode === 0 ? exitCodes.ok : exitCodes.usage;
      return;
    }
    process.exitCode = exitCodeOf(error);
    const problem = await findClockProblem();
    reportError(error, args.includes('--json'), problem?.clock);
    const mentionsClock = error instanceof AmpError && 'clock' in error.facts;
    if (!mentionsClock) noteClock(problem);
  }
}

function noteClock(problem: Awaited<ReturnType<typeof findClockProblem>>): void {
  if (problem !== undefined) {
    note(block(`A wrong clock may be the cause. ${problem.clock} ${problem.advice}`));
  }
}

function findCommand(parent: Command, [name, ...rest]: readonly string[]): Command | undefined {
  if (name === undefined) return parent;
  const command = parent.commands.find(
    (command) => command.name() === name || command.aliases().includes(name),
  );
  return command && findCommand(command, rest);
}

/** Exits with success if the reader closed the pipe, as `| head` does, and with a failure on any other error. */
function exitOnOutputError(error: NodeJS.ErrnoException): void {
  if (error.code === 'EPIPE') process.exit(exitCodes.ok);
  note(`The output could not be written: ${error.message}`);
  process.exit(exitCodes.failure);
}

/** Returns a program that only lists the main commands. */
export function createOverview(): Command {
  const program = createRoot();
  for (const [heading, modules] of Object.entries(commandGroups)) {
    program.commandsGroup(`${heading}:`);
    for (const name of modules.flatMap(({ names }) => names)) {
      const [usage, summary] = mainCommands[name] ?? [];
      if (summary !== undefined) program.command(`${name} ${usage}`.trim()).summary(summary);
    }
  }

  return program
    .configureHelp({
      visibleCommands: ({ commands }) => [...commands],
    })
    .addHelpText(
      'after',
      '\n"ampmesh help --all" lists every command, and "ampmesh help COMMAND" explains one.',
    );
}

/** Commander would show the default of a repeatable flag as `[]`. */
function describeEmptyDefaults(command: Command): void {
  for (const option of command.options) {
    if (Array.isArray(option.defaultValue) && option.defaultValue.length === 0) {
      option.defaultValueDescription = 'none';
    }
  }
  command.commands.forEach(describeEmptyDefaults);
}

function createRoot(): Command {
  const program = new Command('ampmesh')
    .description('A peer-to-peer mesh for AI agents, with no central orchestrator.')
    .version(readProjectVersion())
    .exitOverride()
    .showHelpAfterError('(add --help for examples)')
    .showSuggestionAfterError(true);
  return program.addHelpText(
    'before',
    `Examples:
  ampmesh up                                  create a mesh, and keep this machine in it
  ampmesh agent new my-agents --typescript    write an agent
  ampmesh call label --each tickets.csv       run a skill for each row
  ampmesh events --follow                     watch agents bid, claim and vote
  ampmesh sim new my-swarm                    start an experiment
  ampmesh add /var/log                        share logs, documents, a repository or a database
  ampmesh ask "what failed?" --since 1h       ask all machines
`,
  );
}

/** Returns the program with only the command `name`, or with all commands if no command has that name. */
export async function createProgram(name: string | undefined): Promise<Command> {
  const program = createRoot();
  // The completion script lists every command.
  const called = commandModules.find(({ names }) => name !== 'completion' && names.includes(name ?? ''));
  for (const [heading, modules] of Object.entries(commandGroups)) {
    program.commandsGroup(`${heading}:`);
    for (const module of modules) {
      if (called === undefined || called === module) (await module.load())(program);
    }
  }
  joinRepeatedLists(program);
  describeEmptyDefaults(program);
  program.helpCommand(true);
  for (const command of program.commands) command.exitOverride();
  program.on('command:*', ([name]: string[]) => {
    const names = program.commands.map((command) => command.name());
    note(`ampmesh: there is no command "${name}".${suggest(name ?? '', names)}`);
    process.exitCode = exitCodes.usage;
  });
  return program;
}
