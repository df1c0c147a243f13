/** Reminders of waiting work. No text of another agent is included, because assistants treat them like their user's words. */
import { type Board, findReadyTask } from '../../apps/build/board/index.ts';
import type { Assistant } from '../mcp/assistant.ts';
import { nameInFullList } from '../mcp/short-list.ts';

export interface Reminder {
  /** The reminder is shown if one of these keys is new to the session. */
  readonly keys: readonly string[];
  readonly line: string;
}

/** Ids of unread messages, and of ended jobs whose result the assistant has not seen. */
export interface Waiting {
  readonly unread: readonly string[];
  readonly endedJobs: readonly string[];
}

export const toMessage = (lines: readonly string[]) => `ampmesh: ${lines.join(' ')}`;

export function listWaiting({ messages, jobs }: Assistant): Waiting {
  return {
    unread: messages.listUnread().map(({ id }) => id),
    endedJobs: jobs.list().flatMap(({ id, state, isShown }) => (state === 'running' || isShown ? [] : [id])),
  };
}

export function listInboxReminders(
  { unread = [], endedJobs = [] }: Partial<Waiting> = {},
  nameTool = nameInFullList,
): Reminder[] {
  return [
    { keys: unread, line: `Your inbox has ${unread.length} unread. Call read_inbox.` },
    ...endedJobs
      .slice(-5)
      .map((id) => ({ keys: [id], line: `Job ${id} has ended. Call ${nameTool('job')} with this id.` })),
  ];
}

export async function listBoardReminders(
  board: Board,
  worker: string | undefined,
  nameTool = nameInFullList,
): Promise<Reminder[]> {
  const { first, readyCount, working } = await findReadyTask(board);
  const held = working.filter(({ lease }) => lease?.worker === worker);
  if (held.length > 0) {
    return held.map(({ id, fencing }) => ({
      keys: [`held ${id} ${fencing}`],
      line: `You hold the board's task ${id}. When you stop working on it, call ${nameTool('update_task')} to hand it in, ask a question or give it back.`,
    }));
  }

  if (first === undefined) return [];
  const line = `This repository's task board has ${readyCount} ready. Unless your user wants something else, call ${nameTool('take_task')}.`;
  return [{ keys: [`ready ${first.id} ${first.reason ?? ''}`], line }];
}
