/** A lead's plan: the design, and tasks with their dependencies, files and checks. */
import * as z from 'zod';
import { AmpError } from '../../../protocol/errors.ts';
import { queueLimits } from '../../../protocol/queue/requests.ts';
import { readPath } from '../board/board.ts';
import { isProtected } from './guard-tests.ts';

/** Every landing repeats the checks of all earlier tasks, so a plan stays small. */
const tasksMax = 50;
const name = z.string().regex(/^[\w-]{1,40}$/);
const paths = z.array(z.string());

export const planSchema = z.object({
  design: z
    .array(z.object({ name: z.string().min(1).max(100), text: z.string().min(1).max(8_000) }))
    .default([]),
  tasks: z.array(
    z.object({
      id: name,
      text: z.string().trim().min(1).max(8_000),
      files: paths,
      check: z.string().trim().min(1).max(2_000),
      after: z.array(z.string()).default([]),
      read: paths.default([]),
    }),
  ),
  missing: z.array(z.string().max(1_000)).default([]),
});
export type Plan = z.infer<typeof planSchema>;
export type PlannedTask = Plan['tasks'][number];

/** A board task's text has the whole design, and may have 60,000 characters. */
const designCharsMax = 30_000;

/**
 * Returns the plan with each task after those that it depends on, and with the earlier design that it does not replace.
 * @throws AmpError AMP-1502 that says what to correct
 */
export function checkPlan(
  given: unknown,
  known: {
    readonly protect: readonly string[];
    readonly landed?: readonly string[];
    readonly design?: Plan['design'];
  },
): Plan {
  const { protect, landed = [] } = known;
  const refuse = (what: string) => new AmpError('AMP-1502', `The plan is invalid: ${what}.`);
  const read = planSchema.safeParse(given);
  if (!read.success) throw refuse(z.prettifyError(read.error).replaceAll(/\s+/g, ' ').slice(0, 600));
  const { tasks, missing } = read.data;
  const design = [
    ...new Map([...(known.design ?? []), ...read.data.design].map((entry) => [entry.name, entry])).values(),
  ];
  if (JSON.stringify(design).length > designCharsMax) {
    throw refuse(`its design has more than ${designCharsMax} characters`);
  }
  if (tasks.length > tasksMax) throw refuse(`it has more than ${tasksMax} tasks`);
  if (tasks.length + missing.length === 0 && known.design === undefined) {
    throw refuse('it has no task, and `missing` does not say why');
  }
  const left = new Map(tasks.map((task) => [task.id, task]));
  if (left.size < tasks.length) throw refuse('two tasks have the same id');
  for (const task of tasks) {
    task.files = task.files.map(readPath);
    if (task.files.length > queueLimits.keysMax) {
      throw refuse(`${task.id} has too many files. Name their folders`);
    }
    const unknown = task.after.find((id) => !left.has(id) && !landed.includes(id));
    if (unknown !== undefined) throw refuse(`${task.id} comes after ${unknown}, which is not a task`);
    // Leads often list the given tests among a task's files.
    task.read.push(...task.files.filter((path) => isProtected(path, protect)));
    task.files = task.files.filter((path) => !isProtected(path, protect));
  }
  const sorted: PlannedTask[] = [];
  while (left.size > 0) {
    const next = left.values().find(({ after }) => !after.some((id) => left.has(id)));
    if (next === undefined) throw refuse(`the tasks ${[...left.keys()].join(', ')} wait for each other`);
    left.delete(next.id);
    sorted.push(next);
  }
  return { design, tasks: sorted, missing };
}

/** The tasks of all plans, each with its id on the board. A task of the second plan is `ID.2` there. */
export function listPlannedTasks(plans: readonly Plan[]) {
  return plans.flatMap(({ tasks }, at) => {
    const onBoard = (id: string) => (at === 0 ? id : `${id}.${at + 1}`);
    return tasks.map((task) => ({
      ...task,
      boardId: onBoard(task.id),
      waitsFor: task.after.filter((id) => tasks.some((task) => task.id === id)).map(onBoard),
      isCurrent: at === plans.length - 1,
    }));
  });
}
