/**
 * Schemas for rows imported from another Raft group. Invalid rows are skipped, because they would crash every leader in
 * turn.
 */
import * as z from 'zod';
import { queueRequests, taskStates } from './requests.ts';
import type { TaskRecord, TaskSchedule } from './task-record.ts';

const { name, cron, task: terms } = queueRequests.schedule.shape;
const { id } = queueRequests.show.shape;
const whole = z.int().min(0).max(8e15);
const text = z.string().max(128);

const { after, keys, stage } = queueRequests.add.shape.tasks.element.shape;
const lease = z
  .object({
    worker: text,
    ticket: text,
    startedAt: whole,
    untilAt: whole,
    step: whole,
    leaseMs: whole.optional(),
  })
  .optional();
const actual = z
  .strictObject({ state: z.enum(['waiting', 'working']), lease, dueAt: whole })
  .refine(({ state, lease }) => (state === 'working' ? lease !== undefined : lease === undefined));

const task = z
  .object({
    ...terms.shape,
    id,
    owner: text,
    seq: whole,
    dueAt: whole,
    fencing: whole,
    failureCount: whole,
    queue: z.string().regex(/^[\w.:@-]{1,64}$/),
    state: z.enum(taskStates),
    endedAt: whole.optional(),
    deadlineAt: whole.optional(),
    lease,
    after,
    keys,
    stage,
    blockedBy: after,
    actual: actual.optional(),
    wait: z
      .object({
        approvals: z.array(z.object({ id, at: whole, options: z.array(z.string()).optional() })),
        calls: z.array(z.object({ queue: text, id })),
      })
      .optional(),
    notes: z.array(z.object({ number: whole })).optional(),
    attempts: z.array(z.object({ fencing: whole })),
    checkpoints: z.array(z.object({ number: whole })),
  })
  .refine(({ state, lease }) => (state === 'working' ? lease !== undefined : lease === undefined))
  .refine(({ state, endedAt }) =>
    state === 'waiting' || state === 'working' ? endedAt === undefined : endedAt !== undefined,
  );
const schedule = z.object({ name, cron, terms, timezone: text, owner: text, nextAt: whole });

export const adoptedForms = {
  key: /^[a-z]\/[\w.:@-]{1,64}\/[\w.:@/-]{0,300}$/,
  payload: terms,
  head: z.object({ settings: queueRequests.configure }),
  task: z.custom<TaskRecord>((row) => task.safeParse(row).success),
  schedule: z.custom<TaskSchedule>((row) => schedule.safeParse(row).success),
};
