/** Claude Code, whose format several other assistants follow. @see https://code.claude.com/docs/en/hooks */
import { globSync } from 'node:fs';
import { join } from 'node:path';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import type { Adapter, HookOutput, MemoryFile } from './adapter.ts';

export const asJson = (value: object): HookOutput => ({ stdout: JSON.stringify(value) });

export function listMarkdown(folder: string): readonly MemoryFile[] {
  return globSync('*.md', { cwd: folder }).map((name) => ({ path: join(folder, name) }));
}

export const claude = {
  write(event, message, { hook_event_name: hookEventName }) {
    if (event === 'wait') return { stderr: message, code: 2 };
    if (event === 'end') return asJson({ decision: 'block', reason: message });

    const fields =
      event === 'before'
        ? { permissionDecision: 'deny', permissionDecisionReason: message }
        : { additionalContext: message };
    return asJson({ hookSpecificOutput: { hookEventName, ...fields } });
  },
  readResult(event, { error = '', is_interrupt: isInterrupt, tool_response: response }) {
    if (isInterrupt === true) return undefined;
    if (event === 'failed') return { hasFailed: true, output: error.replace(/^Exit code \d+\n/, '') };

    const { stdout = '', stderr = '' } = fieldsOf(response);
    return { hasFailed: false, output: `${stdout}\n${stderr}`.trim() };
  },
  asksPerson: ({ permission_mode: mode }) =>
    mode === undefined ? undefined : ['default', 'plan'].includes(mode),
  wake: 'hook',
  listMemoryFiles: (transcript) => listMarkdown(join(transcript, '../memory')),
} satisfies Adapter;
