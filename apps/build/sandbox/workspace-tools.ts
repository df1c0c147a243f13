/** The tools with which an LLM reads, edits and runs the files of one folder. */
import {
  existsSync,
  lstatSync,
  mkdirSync,
  readFileSync,
  realpathSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join, relative, resolve, sep } from 'node:path';
import * as z from 'zod';
import { oneLine } from '../../../protocol/models/fence.ts';
import { decodeUtf8 } from '../../../protocol/text/index.ts';
import { type AgentTool, defineTool, type ToolUse } from '../../llm/agent/index.ts';
import { workspacePath } from './open-sandbox.ts';
import type { ShellResult } from './run-shell.ts';

export interface Workspace {
  readonly cwd: string;
  run(command: string, signal: AbortSignal): Promise<ShellResult>;
  /** Called before a tool writes the file. It may throw to refuse. */
  onWrite?(path: string): void;
}

const fileBytesMax = 2 ** 23;
/** About 10,000 tokens. */
const pageCharsMax = 40_000;

/** `use` supplies the folder for one call. Commands can change files at any time, so no two calls may overlap. */
export function createWorkspaceTools(
  use: (act: (workspace: Workspace) => Promise<string> | string, call: ToolUse) => Promise<string> | string,
): readonly AgentTool[] {
  const path = z.string();
  const read = defineTool(
    { name: 'read_file', description: 'Read a text file, optionally from a line on.', isWrite: false },
    { path, from: z.int().min(1).optional() },
    (input, call) => use(({ cwd }) => showPage(readWorkspaceFile(cwd, input.path), input.from), call),
  );
  const write = defineTool(
    { name: 'write_file', description: 'Create a file, or replace all of it.', isWrite: true },
    { path, content: z.string() },
    (input, call) => use((workspace) => writeWorkspaceFile(workspace, input.path, input.content), call),
  );
  const edit = defineTool(
    { name: 'edit_file', description: 'Replace a text that occurs exactly once in a file.', isWrite: true },
    { path, old: z.string().min(1), new: z.string() },
    (input, call) =>
      use((workspace) => {
        const parts = readWorkspaceFile(workspace.cwd, input.path).split(input.old);
        if (parts.length !== 2) throw new Error(`The old text occurs ${parts.length - 1} times, not once.`);
        return writeWorkspaceFile(workspace, input.path, parts.join(input.new));
      }, call),
  );
  const run = defineTool(
    {
      name: 'run',
      description:
        'Run a shell command in the folder of your files. You get the last 8,000 characters of its output. Background processes end with it.',
      isWrite: true,
    },
    { command: z.string().max(100_000) },
    ({ command }, call) =>
      use(async (workspace) => {
        const { failure, log } = await workspace.run(command, call.callContext.signal);
        return `The command ${failure ?? 'succeeded'}.\n${log}`.trim();
      }, call),
  );
  return [
    read,
    write,
    edit,
    { ...run, describeCall: ({ command }) => `runs ${oneLine(String(command), 100)}` },
  ];
}

/** @throws Error unless `path` is a text file inside `cwd` */
export function readWorkspaceFile(cwd: string, path: string): string {
  const { file } = locate(cwd, path);
  const stats = statSync(file, { throwIfNoEntry: false });
  if (stats?.isFile() !== true) throw new Error(`There is no file ${path}.`);
  const text = stats.size > fileBytesMax ? undefined : decodeUtf8(readFileSync(file));
  if (text === undefined || text.includes('\0')) throw new Error(`${path} is not UTF-8 text, or too large.`);
  return text;
}

function showPage(text: string, from = 1): string {
  const rest = text
    .split('\n')
    .slice(from - 1)
    .join('\n');
  if (rest.length <= pageCharsMax) return rest || '(empty)';
  const end = rest.lastIndexOf('\n', pageCharsMax);
  const page = rest.slice(0, end > 0 ? end : pageCharsMax).toWellFormed();
  return `${page}\n[cut here; continue from line ${from + page.split('\n').length}]`;
}

export function writeWorkspaceFile({ cwd, onWrite }: Workspace, path: string, content: string): string {
  const { file, name } = locate(cwd, path);
  if (existsSync(file) && !statSync(file).isFile()) throw new Error(`${path} is not a regular file.`);
  onWrite?.(name);
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, content);
  return `Wrote ${name}.`;
}

/** The file tools run outside the sandbox, so they resolve symbolic links before they check a path. */
function locate(cwd: string, path: string): { readonly file: string; readonly name: string } {
  const top = realpathSync(cwd);
  const wanted = resolve(
    top,
    path.startsWith(`${workspacePath}/`) ? path.slice(workspacePath.length + 1) : path,
  );
  let existing = wanted;
  while (lstatSync(existing, { throwIfNoEntry: false }) === undefined) existing = dirname(existing);
  const file = existsSync(existing) ? join(realpathSync(existing), relative(existing, wanted)) : '';
  const parts = relative(top, file).split(sep);
  if (!file.startsWith(top + sep) || parts.some((part) => part.toLowerCase() === '.git')) {
    throw new Error(`${path} is not a file of your folder. Give a relative path outside .git.`);
  }
  return { file, name: parts.join('/') };
}
