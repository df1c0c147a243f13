/** One adapter for each assistant that has hooks. `cli/mcp/assistant-settings.ts` has the names of their events. */
import { join } from 'node:path';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import type { Adapter } from './adapter.ts';
import { asJson, claude, listMarkdown } from './claude.ts';
import { codex } from './codex.ts';

const gemini = {
  write: (event, message, input) =>
    event === 'before' ? asJson({ decision: 'deny', reason: message }) : claude.write(event, message, input),
  readResult(event, { tool_response: response, error }) {
    const report = error ?? String(fieldsOf(response).llmContent);
    return {
      hasFailed: event === 'failed' || /^Exit Code: [1-9]/m.test(report),
      output:
        /^Output: (.*?)\n(?:Error: \(none\)\n)?(?:Exit Code|Process Group PGID): /ms.exec(report)?.[1] ??
        report,
    };
  },
  listMemoryFiles: (transcript) => listMarkdown(join(transcript, '../../memory')),
} satisfies Adapter;

/** This adapter's other half is the plugin in `cli/mcp/opencode-plugin.ts`. */
const opencode: Adapter = {
  write: (_event, message) => ({ stdout: message }),
  readResult: claude.readResult,
  asksPerson: claude.asksPerson,
  wake: 'hook',
};

const cursor: Adapter = {
  silentEvents: ['prompt'],
  write: (event, message) =>
    asJson(event === 'end' ? { followup_message: message } : { additional_context: message }),
};

export const adapters: Readonly<Record<string, Adapter>> = {
  claude,
  codex,
  cursor,
  gemini,
  opencode,
  qwen: { ...gemini, write: claude.write },
};
