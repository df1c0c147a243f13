/**
 * `ampmesh mcp hook`: tells an assistant about waiting work at the start of a session and at the end of a turn. It mentions
 * each item once per session, prints nothing otherwise, and never fails the assistant's turn.
 */

import { createHash } from 'node:crypto';
import { appendFileSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { text } from 'node:stream/consumers';
import * as z from 'zod';
import { Board, findBoard } from '../../apps/build/board/index.ts';
import { readWorkerName } from '../../apps/build/git/index.ts';
import { folderOfAgents } from '../../apps/host/agent-home.ts';
import { connectAgent, createAgentKey } from '../../client/connection/index.ts';
import {
  listBoardReminders,
  listInboxReminders,
  type Reminder,
  toMessage,
} from '../../server/assistants/reminders.ts';
import { findNodes } from '../connect/find-nodes.ts';
import { json, print } from '../terminal/screen.ts';
import type { McpFlags } from './stdio.ts';
import { findWaitingWork, type WaitingWork } from './waiting-work.ts';

export interface HookFlags extends McpFlags {
  readonly format: 'claude' | 'cursor' | 'text';
  readonly ampmeshHome?: string;
}

const inputSchema = z.object({
  session_id: z.string().optional(),
  conversation_id: z.string().optional(),
  cwd: z.string().optional(),
  workspace_roots: z.array(z.string()).optional(),
  status: z.string().optional(),
  /** From the opencode plugin: it continues a session with the same agent and model. */
  keeps_mode: z.boolean().optional(),
});
/** The user waits for the hook, so it gives up on a slow mesh. */
const timeoutMs = 3_000;
const sessionKeptMs = 7 * 86_400_000;

export async function runHook(event: 'start' | 'end', flags: HookFlags): Promise<void> {
  if (flags.ampmeshHome !== undefined) process.env.AMPMESH_HOME = flags.ampmeshHome;
  const input = inputSchema.parse(
    JSON.parse((process.stdin.isTTY ? '' : await text(process.stdin)).trim() || '{}'),
  );
  const folder = input.cwd ?? input.workspace_roots?.[0] ?? '.';
  // Cursor also calls the hook when the user has interrupted the turn.
  if (readWorkerName(folder) !== undefined || (input.status ?? 'completed') !== 'completed') return;

  const isOpencode = flags.format === 'text' && input.session_id?.startsWith('ses_') === true;
  if (isOpencode && input.keeps_mode !== true) {
    const { updateOpencodePlugin } = await import('../../migrations/cli/opencode-plugin.ts');
    const advice = updateOpencodePlugin();
    // Any output at the end of a turn would make the running plugin continue the session in Build mode.
    if (event === 'end') return;
    print(`ampmesh: Reminders after a turn are off, because the running plugin is outdated. ${advice}`);
  }

  const work = findWaitingWork(folder, flags.name);
  // Most folders have no board and most machines run no node, and neither is worth a message after every turn.
  const board = await readBoard(flags.files ?? folder, work, flags).catch(() => []);
  const reminders = [...listInboxReminders(work), ...board];
  const lines = keepNew(reminders, `${input.session_id ?? input.conversation_id ?? folder} ${event}`);
  if (lines.length === 0) return;
  const message = toMessage(lines);
  if (flags.format === 'text') return print(message);
  if (flags.format === 'cursor') {
    return print(json(event === 'start' ? { additional_context: message } : { followup_message: message }));
  }
  const context = { hookSpecificOutput: { hookEventName: 'SessionStart', additionalContext: message } };
  print(json(event === 'start' ? context : { decision: 'block', reason: message }));
}

async function readBoard(
  folder: string,
  work: WaitingWork | undefined,
  flags: HookFlags,
): Promise<Reminder[]> {
  const nodes = findNodes(flags, 'agent').map(({ agentUrl: url, token }) => ({ url, token }));
  const { name } = await findBoard(folder);
  const key = await createAgentKey();
  const agent = await connectAgent({ nodes, key, name: 'asker', transient: true, reconnectMs: timeoutMs });
  const timer = setTimeout(() => agent.close(), timeoutMs);
  try {
    return await listBoardReminders(new Board(name, { agent: async () => agent, timeoutMs }), work?.did);
  } finally {
    clearTimeout(timer);
    agent.close();
  }
}

/** Returns the lines that this session has not seen, and records them. */
function keepNew(reminders: readonly Reminder[], session: string): string[] {
  const hash = (value: string) => createHash('sha256').update(value).digest('hex').slice(0, 24);
  const folder = join(dirname(folderOfAgents()), 'reminders-1');
  const file = join(folder, hash(session));
  const seen = new Set(existsSync(file) ? readFileSync(file, 'utf8').split('\n') : []);
  const fresh = reminders.filter(({ keys }) => keys.some((key) => !seen.has(hash(key))));
  if (fresh.length === 0) return [];
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  appendFileSync(file, fresh.flatMap(({ keys }) => keys.map((key) => `${hash(key)}\n`)).join(''));
  for (const path of readdirSync(folder).map((name) => join(folder, name))) {
    if ((statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0) < Date.now() - sessionKeptMs) {
      rmSync(path, { force: true });
    }
  }
  return fresh.map(({ line }) => line);
}
