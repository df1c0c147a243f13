/** The task board's MCP tools. They need the assistant's repository, so only `ampmesh mcp` on stdio offers them. */
import * as z from 'zod';
import {
  type BoardSession,
  describeBoard,
  describeHandIn,
  describeTaken,
  describeTask,
  describeUnseen,
  newTaskSchema,
  showBoardTask,
} from '../../apps/build/board/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import type { McpTool } from './mcp-call.ts';
import { waitSecondsMax } from './tools.ts';

const tool = <Input extends z.ZodObject>(mcpTool: McpTool<Input>): McpTool => mcpTool;

export function createBoardTools(
  openSession: () => Promise<BoardSession>,
): Readonly<Record<string, McpTool>> {
  return {
    tasks: tool({
      description:
        "List this git repository's task board, show one task, or add tasks. The first add shares the repository's history with the mesh.",
      input: z.strictObject({
        add: z.array(newTaskSchema).min(1).max(1_000).optional(),
        id: z.string().optional(),
      }),
      async run({ add, id }) {
        const session = await openSession();
        if (add === undefined) {
          if (id === undefined) return describeBoard(await session.list());
          return describeTask(await showBoardTask(session.board, id));
        }
        const { added, unseenCount } = await session.add(add);
        return [
          ...added.map((task) =>
            task.isNew ? `Added ${task.id}.` : `${task.id} exists already and is unchanged.`,
          ),
          ...describeUnseen(unseenCount),
        ];
      },
    }),
    take_task: tool({
      description:
        'Claim the next ready task of the board, with its paths. Returns its base commit and notes.',
      input: z.strictObject({
        id: z.string().optional(),
        wait: z.number().min(0).default(0).describe('Seconds'),
      }),
      async run({ id, wait }, { signal, assistant: { nameTool } }) {
        const session = await openSession();
        const held = await session.resume();
        if (id === undefined && held.length > 0) {
          return [
            `You hold ${held.join(', ')}. Finish with ${nameTool('update_task')} first. ${nameTool('take_task')} with an id shows your task again, or claims a second one.`,
          ];
        }
        const task = await session.take({
          id,
          signal,
          waitMs: Math.round(Math.min(wait, waitSecondsMax) * 1_000),
        });
        if (task !== undefined) {
          return describeTaken(
            task,
            `call ${nameTool('update_task')} with id ${task.id} and action hand_in.`,
          );
        }
        if (id === undefined) {
          return [`No task is ready. The tool ${nameTool('tasks')} shows what the others wait for.`];
        }
        return ['You did not get this task.', ...describeTask(await showBoardTask(session.board, id))];
      },
    }),
    update_task: tool({
      description:
        'Add a note to a task (this answers its question). For a task that you hold: ask a question, give it back, or hand in your commits for landing.',
      input: z.strictObject({
        id: z.string(),
        action: z.enum(['note', 'ask', 'give_back', 'hand_in']),
        text: z.string().optional().describe('The note or question'),
        commit: z.string().optional().describe('Branch or commit; default for hand_in: HEAD'),
      }),
      async run({ id, action, text, commit }) {
        const session = await openSession();
        if (text === undefined && (action === 'note' || action === 'ask')) {
          throw new AmpError('AMP-1502', `The action ${action} needs a text.`);
        }
        if (action === 'ask') {
          await session.giveBack(id, { commit, question: text });
          return [
            `Task ${id} is blocked until somebody adds a note, and you no longer hold it. Tell your user the question.`,
          ];
        }
        if (text !== undefined) await session.note(id, text);
        if (action === 'note') return ['The note is stored.'];
        if (action === 'hand_in') return describeHandIn(await session.handIn(id, { commit }));
        await session.giveBack(id, { commit });
        return [`Task ${id} is free for others.`];
      },
    }),
  };
}
