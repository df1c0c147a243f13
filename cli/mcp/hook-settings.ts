/** Adds the commands of `ampmesh mcp hook` to an assistant's settings, beside the user's own hooks. */
import { isDeepStrictEqual } from 'node:util';
import { editJson, type HookSettings, readJson } from './assistant-settings.ts';

/** The command line up to and including `mcp hook` and its flags. The format and the event are appended. */
export type HookCommand = readonly string[];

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
  if (settings.format === 'cursor' && command !== undefined && readJson(text).version === undefined)
    changed = editJson(changed, ['version'], 1);
  for (const [event, name] of Object.entries(settings.events)) {
    const list: unknown = Object(readJson(changed).hooks)[name] ?? [];
    if (!Array.isArray(list)) throw new Error(`hooks.${name} is not a list`);
    const line = command && showHookCommand(command, settings, event);
    const wanted =
      line &&
      (settings.format === 'cursor' ? { command: line } : { hooks: [{ type: 'command', command: line }] });
    const at = list.findIndex(isOwnHook);
    if (isDeepStrictEqual(list[at], wanted)) continue;
    if (at >= 0 && list.length === 1) changed = editJson(changed, ['hooks', name], wanted && [wanted]);
    else changed = editJson(changed, ['hooks', name, at], wanted);
  }
  readJson(changed);
  return changed;
}

/** A group to which the user has added another command is the user's. */
function isOwnHook(item: unknown): boolean {
  const commands: unknown = Object(item).hooks ?? [item];
  return (
    Array.isArray(commands) && commands.length === 1 && ownPattern.test(String(Object(commands[0]).command))
  );
}

/** opencode has plugins in place of hooks. @see https://opencode.ai/docs/plugins */
function writeOpencodePlugin(command: HookCommand): string {
  return `// Written by "ampmesh mcp install", and removed by "ampmesh mcp install --undo".
import { execFile } from 'node:child_process';

const [program, ...args] = ${JSON.stringify([...command, '--format', 'text'])};

export const AmpmeshPlugin = async ({ client, directory }) => {
  const greetings = new Map();
  const interrupted = new Set();
  const runHook = (event, id) =>
    new Promise((resolve) => {
      const child = execFile(program, [...args, event], (error, stdout) => resolve(error ? '' : stdout.trim()));
      child.stdin.on('error', () => resolve('')).end(JSON.stringify({ session_id: id, cwd: directory, keeps_mode: true }));
    });
  const isSubagent = async (id) => (await client.session.get({ path: { id } })).data?.parentID !== undefined;
  return {
    'experimental.chat.system.transform': async ({ sessionID: id }, { system }) => {
      if (id === undefined) return;
      if (!greetings.has(id)) greetings.set(id, isSubagent(id).then((is) => (is ? '' : runHook('start', id))));
      const text = await greetings.get(id);
      if (text !== '') system.push(text);
    },
    event: async ({ event }) => {
      const id = event.properties?.sessionID;
      if (event.type === 'session.error') interrupted.add(id);
      if (event.type !== 'session.idle') return;
      greetings.set(id, '');
      if (interrupted.delete(id) || (await isSubagent(id))) return;
      const text = await runHook('end', id);
      if (text === '') return;

      // Without these, opencode continues with its default agent, which may edit files.
      // "tools" is left out, because it would replace the session's permissions.
      const { data: messages } = await client.session.messages({ path: { id } });
      const last = messages?.findLast(({ info }) => info.role === 'user')?.info;
      if (last?.agent === undefined || last.model === undefined) return;
      const { variant = last.variant, ...model } = last.model;
      const body = { agent: last.agent, model, variant, system: last.system, parts: [{ type: 'text', text }] };
      await client.session.promptAsync({ path: { id }, body });
    },
  };
};
`;
}
