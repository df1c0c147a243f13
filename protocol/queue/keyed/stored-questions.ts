/** Finds the questions to a user that the calls below one call wait for. Only that call's owner reads and answers them. */
import * as z from 'zod';
import { questionMark } from '../../calls/index.ts';
import { parseJsonObject } from '../../json.ts';
import type { AskedApproval } from '../requests.ts';
import type { StoredQuestion, TaskRecord } from '../task-record.ts';
import type { KeyedQueue } from './keyed-queue.ts';

export interface FoundQuestion {
  readonly book: KeyedQueue;
  readonly task: TaskRecord;
  readonly question: StoredQuestion;
}

const markForm = z.object({
  listener: z.string(),
  schema: z.record(z.string(), z.unknown()).optional(),
  refusal: z.string().optional(),
});

export const isUserQuestion = ({ opinions }: Pick<AskedApproval, 'opinions'>) =>
  opinions?.[questionMark] !== undefined;

/** @param listener only its questions count, because two requests can share a nested call */
export function findQuestions(
  findQueue: (name: string) => KeyedQueue | undefined,
  root: TaskRecord,
  listener: string,
): FoundQuestion[] {
  const found: FoundQuestion[] = [];
  const tasks = new Set([root]);

  for (const task of tasks) {
    const { approvals = [], calls = [], name: from = '' } = task.wait ?? {};
    for (const { queue, id } of calls) {
      const inner = findQueue(queue)?.line.open.get(id);
      if (inner !== undefined) tasks.add(inner);
    }

    for (const { id, question: text, opinions } of approvals) {
      const { listener: addressee, ...form } = readMark(opinions?.[questionMark]) ?? {};
      if (addressee === listener) {
        found.push({ book: findQueue(task.queue)!, task, question: { id, text, from, ...form } });
      }
    }
  }
  return found;
}

function readMark(text: unknown): z.infer<typeof markForm> | undefined {
  const parsed = typeof text === 'string' ? parseJsonObject(text) : undefined;
  return parsed?.ok ? markForm.safeParse(parsed.value).data : undefined;
}
