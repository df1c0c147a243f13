import { type Command, Help } from 'commander';
import { expect, test } from 'vitest';
import { mainCommands } from '../../cli/commands/index.ts';
import { createOverview, createProgram } from '../../cli/main.ts';

function describeCommand(program: Command, name: string): string[] {
  const command = program.commands.find((command) => command.name() === name)!;
  return [command.helpGroup(), new Help().subcommandTerm(command), command.summary()];
}

test.each(Object.keys(mainCommands))('the overview describes "%s" as the command does', async (name) => {
  expect(describeCommand(createOverview(), name)).toEqual(describeCommand(await createProgram(name), name));
});
