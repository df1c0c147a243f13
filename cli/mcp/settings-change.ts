/** One change to one assistant's settings: planned, shown, written, and undone. */
import { createHash } from 'node:crypto';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { readEditable, replaceFile } from '../edit-file.ts';
import { type AssistantSettings, type HookSettings, splitSettings, withEntry } from './assistant-settings.ts';
import { type HookCommand, withHooks } from './hook-settings.ts';

export interface SettingsChange {
  readonly before: object | undefined;
  readonly after: object | undefined;
  write(): void;
}

/** The record that `--undo` uses to restore the previous entry. */
interface Undo {
  readonly format: 1;
  /** The entry that was there before the first install. */
  readonly entry: object | undefined;
  /** The whole file before, in base64; none if there was none. */
  readonly bytes: string | undefined;
  /** SHA-256 of the file as it was written; empty once another program or the user has changed the file too. */
  readonly written: string;
}

/**
 * Plans to set the entry, or without one to undo that. Hooks in the same file are included. Returns `undefined` if nothing
 * would change.
 * @throws Error why the file cannot be changed
 */
export function planChange(
  settings: AssistantSettings,
  home: string,
  entry?: object,
  hook?: HookCommand,
): SettingsChange | undefined {
  const path = resolve(home, settings.file);
  const before = splitSettings(settings, readEditable(path).text).entry;
  // Keep the fields that the user added to the entry, such as environment variables.
  const own = before?.command === undefined ? {} : before;
  const after = entry === undefined ? readUndo(path)?.entry : { ...own, ...settings.more, ...entry };
  const write = planEdit(path, entry !== undefined, before, (text) => {
    const changed = isDeepStrictEqual(before, after) ? text : withEntry(settings, text, after);
    return settings.hooks?.file === settings.file ? withHooks(settings.hooks, changed, hook) : changed;
  });
  return write && { before, after, write };
}

/** Plans the change of a separate file for hooks. Without a command, the hooks are removed. @throws as {@link planChange} */
export function planHookChange(hooks: HookSettings, hook: HookCommand | undefined): (() => void) | undefined {
  return planEdit(hooks.file, hook !== undefined, undefined, (text) => withHooks(hooks, text, hook));
}

/** Whether the file is exactly as `mcp install` wrote it. */
export function isAsInstalled(path: string): boolean {
  return readUndo(path)?.written === hash(readEditable(path).bytes);
}

function readUndo(path: string): Undo | undefined {
  const undoPath = `${path}.before-ampmesh`;
  const undo = existsSync(undoPath) ? (JSON.parse(readFileSync(undoPath, 'utf8')) as Undo) : undefined;
  if (undo !== undefined && undo.format !== 1) throw new Error(`a newer release wrote ${undoPath}`);
  return undo;
}

function planEdit(
  path: string,
  isInstall: boolean,
  entry: object | undefined,
  edit: (text: string) => string,
) {
  const undoPath = `${path}.before-ampmesh`;
  const undo = readUndo(path);
  const { text } = readEditable(path);
  if (edit(text) === text) return undefined;
  return (): void => {
    // A running assistant may have written the file while the user read the question.
    const now = readEditable(path);
    const changed = now.encode(edit(now.text));
    const isUntouched = undo?.written === hash(now.bytes);
    if (isInstall) {
      const first = undo ?? { format: 1, entry, bytes: now.bytes?.toString('base64') };
      const written = undo === undefined || isUntouched ? hash(changed) : '';
      replaceFile(undoPath, JSON.stringify({ ...first, written }));
      return replaceFile(path, changed);
    }
    const leavesNothing = isUntouched ? undo.bytes === undefined : changed.length === 0;
    if (leavesNothing) rmSync(path);
    else replaceFile(path, isUntouched ? Buffer.from(undo.bytes!, 'base64') : changed);
    rmSync(undoPath, { force: true });
  };
}

function hash(bytes: Buffer | undefined): string {
  return createHash('sha256')
    .update(bytes ?? '')
    .digest('hex');
}
