/** Copies a stopped queue from some logs to others, and deletes it from the shared log. Both work in small steps. */
import type { LeaderRows } from '../../raft/index.ts';
import { Backlog } from '../backlog.ts';
import { decodeTask, listPayloadParts, type PayloadPart, QueueRows } from '../queue-rows.ts';
import { filesOfPayload, queueLimits } from '../requests.ts';
import type { TaskRecord, TaskSchedule } from '../task-record.ts';
import { findUnsupported, partitionOf } from './layout.ts';

/** A file that the copied rows refer to, with the indexes of its source and its target. */
export interface FileCopy {
  readonly sha256: string;
  readonly from: number;
  readonly to: number;
}

export interface QueueCopyInit {
  readonly queue: string;
  readonly sources: readonly LeaderRows[];
  readonly targets: readonly LeaderRows[];
  /** Set if the target is the shared log: how many more open tasks it can take. */
  readonly openMax: number | undefined;
}

const rowsPerStep = 500;

/**
 * The caller must commit the targets and copy the files after each step. Returns the reason if the tasks cannot live in
 * the targets. Tasks keep their order, attempts and leases.
 */
export function* copyQueue(init: QueueCopyInit): Generator<readonly FileCopy[], string | undefined> {
  const { queue, openMax } = init;
  const sources = init.sources.map((rows) => new QueueRows(rows, queue));
  const targets = init.targets.map((rows) => new QueueRows(rows, queue));
  const backlogs = targets.map((rows, at) => new Backlog(init.targets[at]!, rows));
  const { settings } = sources[0]!.head;
  const { concurrency = 0 } = settings;
  if (concurrency > 0 && concurrency < targets.length) {
    return `its concurrency limit of ${concurrency} cannot be divided among ${targets.length} partitions`;
  }
  const seq = Math.max(...sources.map(({ head }) => head.seq));
  for (const { head } of targets) Object.assign(head, { settings, seq });
  for (const { head } of sources) {
    for (const name of ['added', 'done', 'errors'] as const) {
      targets[0]!.head.totals[name] += head.totals[name];
    }
  }

  const files: FileCopy[] = [];
  function copyPayload(id: string, part: PayloadPart, from: number, to: number): void {
    const payload = sources[from]!.readPayload(id, part);
    targets[to]!.savePayload(id, part, payload);
    targets[to]!.saveHead();
    files.push(...filesOfPayload(payload).map((sha256) => ({ sha256, from, to })));
  }

  /** A schedule looks for its last task in its own partition. */
  const scheduled = new Map<string | undefined, number>();
  const placeOf = (task: TaskRecord) => scheduled.get(task.id) ?? partitionOf(task, targets.length);
  let openCount = 0;
  for (const [from, source] of sources.entries()) {
    const rows = init.sources[from]!;
    for (const [key, text] of rows.scan(source.keyOf('schedule'), undefined, queueLimits.schedulesMax)) {
      const schedule: TaskSchedule = JSON.parse(text);
      const to = partitionOf({ id: schedule.name, key: schedule.terms.key }, targets.length);
      scheduled.set(schedule.lastTask, to);
      init.targets[to]!.set(key, schedule);
      copyPayload(schedule.name, 'schedule', from, to);
    }
    for (const kind of ['open', 'backlog', 'ended'] as const) {
      for (const page of scanPages(rows, source.keyOf(kind))) {
        for (const [, text] of page) {
          const task = decodeTask(JSON.parse(text));
          const to = placeOf(task);
          const target = targets[to]!;
          if (sources.length > 1 && target.findStored(task.id) !== undefined) {
            return `two tasks with different keys have the id ${task.id}. Cancel and purge one of them`;
          }
          const isApart = (id: string) => placeOf(source.findStored(id) ?? task) !== to;
          const need = task.blockedBy?.some(isApart)
            ? 'a predecessor in another partition'
            : findUnsupported({ ...task, after: undefined });
          if (targets.length > 1 && need !== undefined) return `the task ${task.id} has ${need}`;
          if (!target.hasStorage('work')) yield files.splice(0);
          for (const part of listPayloadParts(task)) copyPayload(task.id, part, from, to);
          if (kind === 'ended') target.saveEnded(task);
          else if (openMax === undefined && backlogs[to]!.accepts(task)) backlogs[to]!.push(task);
          else if (++openCount <= (openMax ?? Number.POSITIVE_INFINITY)) target.saveOpen(task);
          else return `the shared log holds at most ${queueLimits.openMax} open tasks`;
        }
        yield files.splice(0);
      }
    }
  }
  for (const target of targets) target.saveHead();
  yield files;
  return undefined;
}

/** The caller must commit after each step. */
export function* deleteQueueRows(rows: LeaderRows, queue: string): Generator<void> {
  const stored = new QueueRows(rows, queue);
  for (const kind of ['open', 'ended', 'byEnd', 'schedule', 'payload', 'queue'] as const) {
    for (const page of scanPages(rows, stored.keyOf(kind))) {
      for (const [key] of page) {
        const [, , id, part] = key.split('/');
        if (kind === 'payload') stored.removePayload(id!, part as PayloadPart);
        else rows.set(key, undefined);
        if (rows.isFull) rows.seal();
      }
      yield;
    }
  }
}

function* scanPages(rows: LeaderRows, prefix: string) {
  for (let page = rows.scan(prefix, undefined, rowsPerStep); page.length > 0;) {
    yield page;
    page = rows.scan(prefix, page.at(-1)![0], rowsPerStep);
  }
}
