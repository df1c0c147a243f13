import { expect, test } from 'vitest';
import { commandGroups } from '../../../cli/commands/index.ts';
import { otherCommands, walkingCommands } from './sending-commands.ts';

test('every command declares once how it sends files', () => {
  const commands = Object.values(commandGroups).flatMap((modules) => modules.flatMap(({ names }) => names));
  const declared = [...Object.keys(walkingCommands), ...Object.values(otherCommands).flat()];
  expect(declared.sort()).toEqual(commands.sort());
});
