/** Tasks that a queue adds by itself, at the times of a cron pattern. */

import { Cron } from 'croner';
import { accept, type Checked, refuse } from '../errors.ts';
import type { LeaderRows } from '../raft/index.ts';
import { endIfPaused } from './batch-rules.ts';
import type { QueueCall } from './queue-call.ts';
import type { QueueStateMachine } from './queue-state.ts';
import { type QueueWith, queueLimits } from './requests.ts';
import type { TaskSchedule } from './task-record.ts';

/** As in Vixie cron, each time of a list such as `0 2,14 * * *` runs once, also on a day when the clocks change. */
export const cronRules = { fixedTimeRule: 'no-wildcard' } as const;

export class Schedules {
  readonly #book: QueueStateMachine;
  readonly #rows: LeaderRows;
  readonly byName = new Map<string, TaskSchedule>();

  constructor(book: QueueStateMachine, rows: LeaderRows) {
    this.#book = book;
    this.#rows = rows;
  }

  /** Takes the place of a schedule of the same name. */
  set(said: QueueWith<'schedule'>, { owner, findPayer }: QueueCall, atMs: number): Checked<TaskSchedule> {
    const { name, cron, timezone = 'UTC', overlap } = said;
    const { value, long, files, ...terms } = said.task;
    const known = this.byName.get(name);
    if (known === undefined && this.byName.size >= queueLimits.schedulesMax) {
      return refuse('AMP-2005', `A queue has at most ${queueLimits.schedulesMax} schedules.`);
    }
    const isSame = known?.cron === cron && known.timezone === timezone;
    const next = isSame ? accept(known.nextAt) : findNext({ cron, timezone }, atMs);
    if (!next.ok) return next;
    const schedule = {
      name,
      cron,
      timezone,
      owner,
      // Each task of a schedule is a separate run, so only the payer's name is kept.
      payer: findPayer(0)?.name,
      terms,
      nextAt: next.value,
      overlap,
      lastTask: known?.lastTask,
    };
    this.#book.rows.removePayload(name, 'schedule');
    this.#book.rows.savePayload(name, 'schedule', { value, long, files });
    this.save(schedule);
    return accept(schedule);
  }

  save(schedule: TaskSchedule): void {
    this.byName.set(schedule.name, schedule);
    this.#rows.set(this.#book.rows.keyOf('schedule', schedule.name), schedule);
    this.#book.rows.saveHead();
  }

  remove(name: string): boolean {
    this.#book.rows.removePayload(name, 'schedule');
    this.#rows.set(this.#book.rows.keyOf('schedule', name), undefined);
    return this.byName.delete(name);
  }

  /**
   * Adds due tasks. Each id contains its scheduled time, so no leader adds it twice. Times missed without a leader
   * produce one task.
   */
  tick(atMs: number): void {
    for (const schedule of this.byName.values()) {
      const { name, nextAt, terms, owner, overlap, lastTask = '', skippedCount = 0 } = schedule;
      if (nextAt > atMs) continue;
      const id = `${name}:${new Date(nextAt).toISOString()}`;
      const payer = schedule.payer === undefined ? undefined : { name: schedule.payer };
      const last = overlap === undefined ? undefined : this.#book.find(lastTask);
      const previous = last?.endedAt === undefined ? last : undefined;
      const isSkipped =
        overlap === 'skip' && previous !== undefined && !endIfPaused(this.#book, previous, atMs);
      if (overlap === 'replace' && previous?.state === 'waiting') {
        this.#book.stop(this.#book.load(previous), 'cancelled', atMs);
      }
      if (!isSkipped) {
        this.#book.add(
          { id, payer, ...terms, ...this.#book.rows.readPayload(name, 'schedule') },
          owner,
          atMs,
        );
      }
      const next = findNext(schedule, atMs);
      if (next.ok) {
        this.save({
          ...schedule,
          nextAt: next.value,
          ...(isSkipped ? { skippedCount: skippedCount + 1 } : { lastTask: id }),
        });
      } else {
        this.remove(name);
      }
    }
  }
}

export function findNext(
  { cron, timezone }: Pick<TaskSchedule, 'cron' | 'timezone'>,
  atMs: number,
): Checked<number> {
  try {
    const next = new Cron(cron, { timezone, ...cronRules }).nextRun(new Date(atMs));
    return next === null
      ? refuse('AMP-2006', `"${cron}" does not match any future time.`, 'with.cron')
      : accept(+next);
  } catch (error) {
    return refuse('AMP-2006', `"${cron}" in ${timezone}: ${(error as Error).message}`, 'with.cron');
  }
}
