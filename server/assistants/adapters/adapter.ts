/** What differs between assistants: the fields of their hooks, the form of a reply, and how they are woken. */
import * as z from 'zod';

/** `before`, `after` and `failed` surround a tool call. `wait` stays open until the assistant is to be woken. */
export const hookEvents = ['start', 'prompt', 'before', 'after', 'failed', 'end', 'wait'] as const;
export type HookEvent = (typeof hookEvents)[number];

const text = z.string().optional().catch(undefined);

export const hookInputSchema = z.looseObject({
  session_id: text,
  conversation_id: text,
  /** Set inside a subagent. */
  agent_id: text,
  cwd: text,
  hook_event_name: text,
  transcript_path: text,
  permission_mode: text,
  status: text,
  prompt: text,
  error: text,
  tool_name: text,
  tool_input: z
    .object({ command: text, file_path: text, filePath: text, notebook_path: text, patchText: text })
    .catch({}),
});
export type HookInput = z.infer<typeof hookInputSchema>;

export interface HookOutput {
  readonly stdout?: string;
  readonly stderr?: string;
  readonly code?: number;
}

export interface CommandResult {
  readonly hasFailed: boolean;
  readonly output: string;
}

export interface MemoryFile {
  readonly path: string;
  /** Returns the part of the file that belongs to the project. */
  select?(text: string): string;
}

export interface Adapter {
  /** Events at which the assistant ignores a hook's text. */
  readonly silentEvents?: readonly HookEvent[];
  /** Adds context. At `before` it refuses the call, and at `end` and `wait` it starts a turn. */
  write(event: HookEvent, message: string, input: HookInput): HookOutput;
  /** `undefined` if the outcome is unknown. */
  readResult?(event: HookEvent, input: HookInput): CommandResult | undefined;
  /** Whether a person approves commands and edits. `undefined` if this event does not show it. */
  asksPerson?(input: HookInput): boolean | undefined;
  /** `hook` ends a waiting hook. Without this field, the assistant cannot be woken. */
  readonly wake?: 'hook' | ((message: string, input: HookInput) => Promise<unknown>);
  listMemoryFiles?(transcript: string, project: string): readonly MemoryFile[];
}

/** The tools that change files, in all assistants. */
export const editTools =
  'Edit|Write|MultiEdit|NotebookEdit|apply_patch|edit|multiedit|write|write_file|replace';

export function listEditedPaths({ tool_name: name = '', tool_input: given }: HookInput): readonly string[] {
  if (!editTools.split('|').includes(name)) return [];
  const path = given.file_path ?? given.filePath ?? given.notebook_path;
  if (path !== undefined) return [path];

  const patch = given.patchText ?? given.command ?? '';
  return [...patch.matchAll(/^\*\*\* (?:(?:Add|Update|Delete) File|Move to): (.+)$/gm)].map((match) =>
    match[1]!.trim(),
  );
}
