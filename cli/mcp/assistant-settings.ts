/** The locations and formats of assistants' MCP settings, and how to edit one entry without changing the rest. */

import { existsSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import {
  applyEdits,
  createScanner,
  findNodeAtLocation,
  type JSONPath,
  modify,
  type Node,
  type ParseError,
  parse as parseJson,
  parseTree,
  visit,
} from 'jsonc-parser';
import { parse as parseToml, stringify as writeToml } from 'smol-toml';
import type { HookEvent } from '../../server/assistants/adapters/adapter.ts';

export interface AssistantSettings {
  readonly title: string;
  /** The settings file, relative to the home folder. */
  readonly file: string;
  /** A folder whose presence shows that the assistant is installed, even before it has a settings file. */
  readonly folder: string;
  /** The key that holds the servers. */
  readonly servers: string;
  /** Further fields that this assistant needs in a server entry, besides command and arguments. */
  readonly more?: Readonly<Record<string, unknown>>;
  /** Converts the usual form of an entry. */
  readonly toEntry?: (entry: ServerEntry) => object;
  /** The environment variable that moves a folder of the assistant. */
  readonly variable?: { readonly name: string; readonly replaces: string };
  readonly hooks?: HookSettings;
}

export interface ServerEntry {
  readonly command: string;
  readonly args: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
}

export interface HookSettings {
  readonly file: string;
  /** Codex, Gemini CLI and Qwen Code follow Claude Code's format. `text` is for the opencode plugin. */
  readonly format: 'claude' | 'cursor' | 'text';
  /** The assistant's names for the events that it has. */
  readonly events: Readonly<Partial<Record<HookEvent, string>>>;
}

const applicationData: Partial<Record<NodeJS.Platform, string>> = {
  darwin: 'Library/Application Support',
  win32: 'AppData/Roaming',
};
const code = `${applicationData[process.platform] ?? '.config'}/Code/User`;
const xdg = { name: 'XDG_CONFIG_HOME', replaces: '.config' };
const more = { type: 'stdio' };
const events = {
  start: 'SessionStart',
  prompt: 'UserPromptSubmit',
  before: 'PreToolUse',
  after: 'PostToolUse',
  end: 'Stop',
};
const failed = 'PostToolUseFailure';

export const assistantSettings: Readonly<Record<string, AssistantSettings>> = {
  claude: {
    title: 'Claude Code',
    file: '.claude.json',
    folder: '.claude',
    servers: 'mcpServers',
    more,
    variable: { name: 'CLAUDE_CONFIG_DIR', replaces: '.claude' },
    hooks: { file: '.claude/settings.json', format: 'claude', events: { ...events, failed, wait: 'Stop' } },
  },
  cursor: {
    title: 'Cursor',
    file: '.cursor/mcp.json',
    folder: '.cursor',
    servers: 'mcpServers',
    hooks: {
      file: '.cursor/hooks.json',
      format: 'cursor',
      events: { start: 'sessionStart', prompt: 'beforeSubmitPrompt', after: 'postToolUse', end: 'stop' },
    },
  },
  vscode: {
    title: 'VS Code',
    file: `${code}/mcp.json`,
    folder: code,
    servers: 'servers',
    more,
    ...(code.startsWith('.config') && { variable: xdg }),
  },
  codex: {
    title: 'Codex',
    file: '.codex/config.toml',
    folder: '.codex',
    servers: 'mcp_servers',
    variable: { name: 'CODEX_HOME', replaces: '.codex' },
    hooks: { file: '.codex/hooks.json', format: 'claude', events },
  },
  gemini: {
    title: 'Gemini CLI',
    file: '.gemini/settings.json',
    folder: '.gemini',
    servers: 'mcpServers',
    hooks: {
      file: '.gemini/settings.json',
      format: 'claude',
      events: {
        ...events,
        prompt: 'BeforeAgent',
        before: 'BeforeTool',
        after: 'AfterTool',
        end: 'AfterAgent',
      },
    },
  },
  qwen: {
    title: 'Qwen Code',
    file: '.qwen/settings.json',
    folder: '.qwen',
    servers: 'mcpServers',
    // Without this setting, the model has to search for the tools before it can use them.
    more: { alwaysLoadTools: true },
    variable: { name: 'QWEN_HOME', replaces: '.qwen' },
    hooks: { file: '.qwen/settings.json', format: 'claude', events: { ...events, failed } },
  },
  opencode: {
    title: 'opencode',
    file: '.config/opencode/opencode.json',
    folder: '.config/opencode',
    servers: 'mcp',
    more: { type: 'local' },
    variable: xdg,
    toEntry: ({ command, args, env }) => ({ command: [command, ...args], ...(env && { environment: env }) }),
    hooks: { file: '.config/opencode/plugins/ampmesh.js', format: 'text', events: {} },
  },
};

/** The settings with absolute paths, moved to where the assistant's environment variable points. */
export function locateSettings(
  settings: AssistantSettings,
  home: string,
  env: NodeJS.ProcessEnv,
): AssistantSettings {
  const { variable, hooks } = settings;
  const moved = variable && env[variable.name]?.replace(/^~(?=$|\/)/, home);
  const locate = (path: string) =>
    moved
      ? resolve(
          moved,
          `${path}/`.startsWith(`${variable.replaces}/`) ? relative(variable.replaces, path) : path,
        )
      : join(home, path);
  const file = locate(settings.file);
  // opencode also reads a file with comments, and prefers it.
  const isJsonc = file.endsWith('opencode.json') && existsSync(`${file}c`);
  return {
    ...settings,
    file: isJsonc ? `${file}c` : file,
    folder: locate(settings.folder),
    ...(hooks && { hooks: { ...hooks, file: locate(hooks.file) } }),
  };
}

const name = 'ampmesh';

/** Splits the settings into the `ampmesh` entry and everything else. @throws Error if the text is invalid */
export function splitSettings({ file, servers }: AssistantSettings, text: string) {
  const { [servers]: all = {}, ...rest } = file.endsWith('.toml') ? readToml(text) : readJson(text);
  const { [name]: entry, ...others } = asTable(all);
  return { entry: entry === undefined ? undefined : structuredClone(asTable(entry)), rest: { rest, others } };
}

/** The text with this entry, or without one. @throws Error when anything else would change */
export function withEntry(settings: AssistantSettings, text: string, entry: object | undefined): string {
  const { file, servers } = settings;
  const eol = text.includes('\r\n') ? '\r\n' : '\n';
  const changed = file.endsWith('.toml')
    ? withoutTable(text, servers) +
      (entry === undefined ? '' : `\n${writeToml({ [servers]: { [name]: entry } })}`.replaceAll('\n', eol))
    : editJson(text, [servers, name], entry);
  if (!isDeepStrictEqual(splitSettings(settings, changed), { ...splitSettings(settings, text), entry })) {
    throw new Error('its format cannot be edited safely');
  }
  return changed;
}

/** Sets or removes one value, and keeps comments and formatting. The index -1 appends to a list. */
export function editJson(text: string, path: JSONPath, value: unknown): string {
  const eol = text.includes('\r\n') ? '\r\n' : '\n';
  const indent = /^[ \t]+(?=")/m.exec(text)?.[0] ?? '  ';
  const formattingOptions = { eol, insertSpaces: !indent.includes('\t'), tabSize: indent.length };
  const root = parseTree(text);
  const old = root && findNodeAtLocation(root, path);
  if (old !== undefined && value === undefined) return removeNode(text, old, eol);
  // The comments inside a replaced value move in front of it.
  const kept =
    old === undefined
      ? text
      : text.slice(0, old.offset) + copyComments(text, old, eol) + text.slice(old.offset);
  // A new key goes first, because behind the last one it would take over that one's comment.
  return applyEdits(kept, modify(kept, path, value, { formattingOptions, getInsertionIndex: () => 0 }));
}

/** Removes a property or list item, and one comma. `modify` would also remove the comments up to its neighbours. */
function removeNode(text: string, value: Node, eol: string): string {
  const node = value.parent?.type === 'property' ? value.parent : value;
  const siblings = node.parent!.children!;
  const previous = siblings[siblings.indexOf(node) - 1];
  const comma = findComma(text, node) ?? (previous && findComma(text, previous));
  const rest = comma === undefined ? text : text.slice(0, comma) + text.slice(comma + 1);
  const start = comma !== undefined && comma < node.offset ? node.offset - 1 : node.offset;
  const before = rest.slice(0, start) + copyComments(text, node, eol);
  const after = rest.slice(start + node.length);
  const isLineEnd = /^[ \t]*\r?\n/.test(after);
  return (isLineEnd ? before.replace(/\r?\n[ \t]*$/, '') : before) + after;
}

/** Returns the offset of the comma that follows a node, if one does. */
function findComma(text: string, { offset, length }: Node): number | undefined {
  const scanner = createScanner(text, true);
  scanner.setPosition(offset + length);
  scanner.scan();
  return text[scanner.getTokenOffset()] === ',' ? scanner.getTokenOffset() : undefined;
}

/** Returns the comments inside a node, one per line. */
function copyComments(text: string, { offset, length }: Node, eol: string): string {
  const indent = /^[ \t]*/.exec(text.slice(text.lastIndexOf('\n', offset) + 1))![0];
  let comments = '';
  visit(text, {
    onComment(at, size) {
      if (at > offset && at < offset + length) comments += text.slice(at, at + size) + eol + indent;
    },
  });
  return comments;
}

/** Removes the `ampmesh` table from TOML text, but not its comments. */
function withoutTable(text: string, servers: string): string {
  const own = new RegExp(`^\\s*\\[${servers}\\.["']?${name}["']?[.\\]]`);
  let isInside = false;
  const kept = text.split(/(?<=\n)/).map((line) => {
    if (/^\s*\[/.test(line)) isInside = own.test(line);
    if (!isInside || /^\s*#/.test(line)) return line;
    // A "#" inside a string starts no comment.
    return /^(?:[^"'#]|"(?:[^"\\]|\\.)*"|'[^']*')*(#.*)/s.exec(line)?.[1] ?? '';
  });
  return kept.join('');
}

function readToml(text: string): Record<string, unknown> {
  try {
    return parseToml(text, { integersAsBigInt: 'asNeeded' });
  } catch (cause) {
    // The parser's own message quotes lines, which may hold keys.
    throw new Error(`line ${(cause as { line?: number }).line} is not valid TOML`, { cause });
  }
}

export function readJson(text: string): Record<string, unknown> {
  const errors: ParseError[] = [];
  const value: unknown = parseJson(text, errors, { allowTrailingComma: true, allowEmptyContent: true });
  if (errors.length > 0) {
    throw new Error(`line ${text.slice(0, errors[0]!.offset).split('\n').length} is not valid JSON`);
  }
  return asTable(value ?? {});
}

function asTable(value: unknown): Record<string, unknown> {
  if (typeof value === 'object' && value !== null && !Array.isArray(value)) return { ...value };
  throw new Error('it has a list or a single value where a map of settings is expected');
}
