import { expect, test } from 'vitest';
import type { HookSettings } from './assistant-settings.ts';
import { showHookCommand } from './hook-settings.ts';

const settings = { format: 'cursor' } as HookSettings;

test.each([
  ['C:\\node\\node.exe', 'C:/node/node.exe'],
  ['C:\\Program Files\\nodejs\\node.exe', 'node'],
])('on Windows, a hook that starts %s has no quoted first word and no backslash', (program, first) => {
  const command = [program, 'C:\\Users\\Dana Lee\\ampmesh.js', 'mcp', 'hook'];
  expect(showHookCommand(command, settings, 'end', 'win32')).toBe(
    `${first} "C:/Users/Dana Lee/ampmesh.js" mcp hook --format cursor end`,
  );
});
