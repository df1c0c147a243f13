/** Adds the commands of `ampmesh mcp hook` to an assistant's settings, beside the user's own hooks. */

import { isDeepStrictEqual } from 'node:util';
import { fieldsOf } from '../../protocol/fields-of.ts';
import { editTools } from '../../server/assistants/adapters/adapter.ts';
import { editJson, type HookSettings, readJson } from './assistant-settings.ts';
import { writeOpencodePlugin } from './opencode-plugin.ts';

/** The command line up to and including `mcp hook` and its flags. The format and the event are appended. */
export type HookCommand = readonly string[];

/** In a hook's command if the owner allows waking. Only then does a hook wait in the background. */
export const wakesFlag = '--wakes';
const waitSeconds = 7 * 86_400;
const ownPattern = /ampmesh.* mcp hook /;

export function showHookCommand(
  command: HookCommand,
  { format }: HookSettings,
  event: string,
  platform = process.platform,
): string {
  const words = [...command, '--format', format, event];
  const join = (all: readonly string[], quote: (word: string) => string) =>
    all.map((word) => (/^[\w@/.:-]+$/.test(word) ? word : quote(word))).join(' ');
  if (platform !== 'win32') return join(words, (word) => `'${word.replaceAll("'", "'\\''")}'`);
  // An assistant may use PowerShell, cmd or Git Bash. PowerShell takes a quoted first word for a string, and Bash drops
  // the backslashes of an unquoted one, so a program with a space in its path is left to PATH.
  const [program = '', ...args] = words.map((word) => word.replaceAll('\\', '/'));
  return join([/^[\w/.:-]+$/.test(program) ? program : 'node', ...args], (word) => `"${word}"`);
}

/** The text with these hooks, or without ampmesh's hooks. @throws Error for settings of an unexpected shape */
export function withHooks(settings: HookSettings, text: string, command: HookCommand | undefined): string {
  if (settings.format === 'text') return command === undefined ? '' : writeOpencodePlugin(command);
  let changed = text;
  if (settings.format === 'cursor' && command !== undefined && readJson(text).version === undefined) {
    changed = editJson(changed, ['version'], 1);
  }
  for (const [event, name] of Object.entries(settings.events)) {
    const list: unknown = fieldsOf(readJson(changed).hooks)[name] ?? [];
    if (!Array.isArray(list)) throw new Error(`hooks.${name} is not a list`);
    const isWanted = command !== undefined && (event !== 'wait' || command.includes(wakesFlag));
    const wanted = isWanted ? toHook(settings, event, showHookCommand(command, settings, event)) : undefined;
    const at = list.findIndex((item) => isOwnHook(item, event));
    if (isDeepStrictEqual(list[at], wanted)) continue;
    if (at >= 0 && list.length === 1) changed = editJson(changed, ['hooks', name], wanted && [wanted]);
    else changed = editJson(changed, ['hooks', name, at], wanted);
  }
  readJson(changed);
  return changed;
}

function toHook({ format }: HookSettings, event: string, command: string): object {
  if (format === 'cursor') return { command };
  return {
    // A woken assistant reads its inbox first, and its mode is checked then.
    ...(event === 'before' && { matcher: `^(${editTools}|mcp__ampmesh__.*)$` }),
    hooks: [
      { type: 'command', command, ...(event === 'wait' && { asyncRewake: true, timeout: waitSeconds }) },
    ],
  };
}

/** A group to which the user has added another command is the user's. */
function isOwnHook(item: unknown, event: string): boolean {
  const commands: unknown = fieldsOf(item).hooks ?? [item];
  if (!Array.isArray(commands) || commands.length !== 1) return false;
  const line = String(fieldsOf(commands[0]).command);
  const waits = line.endsWith(' wait');
  const shouldWait = event === 'wait';
  return ownPattern.test(line) && waits === shouldWait;
}
