/** Formats tasks and jobs for the terminal. */
import { describeTaskState, showMoment } from '../../client/queue/index.ts';
import { isStateQueue, type TaskPayload } from '../../protocol/queue/requests.ts';
import type { TaskRecord, TaskShown } from '../../protocol/queue/task-record.ts';
import { json, note, print, table } from '../screen.ts';
import { type PersonFlags, showSpan } from './as-person.ts';

export { describeTaskState, showMoment };

/** A terminal wraps a long reason. In a pipe a task stays one line, with the reason's beginning and end. */
function shortenState(state: string): string {
  return process.stdout.isTTY ? state : state.replace(/^(.{35}).{2,}(.{30})$/su, '$1…$2');
}

export function printTasks(tasks: readonly TaskRecord[], flags: PersonFlags): void {
  if (flags.json === true) for (const task of tasks) print(json(task));
  else if (tasks.length === 0) print('none');
  else {
    const rows = tasks.map((task) => [
      task.id,
      showMoment(task.addedAt),
      shortenState(describeTaskState(task)),
      task.label ?? (isStateQueue(task.queue) ? task.key! : ''),
    ]);
    print(table(['id', 'added', 'state', 'what'], rows));
    if (tasks.map(describeTaskState).some((state) => shortenState(state) !== state))
      note('Long reasons are shortened. "show" and --json print them in full.');
  }
}

export function listFailedAttempts({ attempts }: TaskRecord): TaskRecord['attempts'] {
  return attempts.filter(({ end }) => end !== 'done' && end !== 'released');
}

export function printErrors(tasks: readonly TaskRecord[]): void {
  const rows = tasks.flatMap((task) =>
    listFailedAttempts(task).map(({ name, endedAt, end, error }) => [
      task.id,
      showMoment(endedAt),
      name,
      error ?? end,
    ]),
  );
  print(rows.length === 0 ? 'none' : table(['id', 'at', 'by', 'error'], rows));
}

/** Prints one task. If `facts` is given, it is shown instead of the task's value and result. */
export function printTask(
  task: TaskShown,
  flags: PersonFlags,
  facts?: Readonly<Record<string, unknown>>,
): void {
  if (flags.json === true) return print(json(task));
  const names = (payload: TaskPayload | undefined) => payload?.files?.map(({ name }) => name).join(', ');
  const all = {
    id: task.id,
    state: describeTaskState(task),
    owner: task.owner,
    priority: task.priority ?? 0,
    on: task.on,
    key: task.key,
    keys: task.keys,
    after: task.after,
    stage: task.stage,
    added: showMoment(task.addedAt),
    deadline: task.deadlineAt && showMoment(task.deadlineAt),
    ended: task.endedAt && showMoment(task.endedAt),
    'kept until': task.keptUntil && showMoment(task.keptUntil),
    files: names(task.input),
    ...(facts ?? {
      value: showValue(task.input),
      ...(isStateQueue(task.queue) ? { history: `ampmesh why ${task.id}` } : { progress: task.progress }),
      result: task.result && showValue(task.result),
    }),
    made: names(task.result),
  };
  for (const [name, value] of Object.entries(all))
    if (value !== undefined)
      print(`${name.padEnd(11)}${typeof value === 'string' ? value : JSON.stringify(value)}`);
  const mark = (one: { isSuperseded?: boolean }) => (one.isSuperseded === true ? ' (superseded)' : '');
  const attempts = task.attempts.map((one) => [
    ...[String(one.fencing), one.name, showMoment(one.startedAt), showSpan(one.endedAt - one.startedAt)],
    `${one.end}${mark(one)}`,
  ]);
  if (attempts.length > 0) print('', table(['attempt', 'by', 'began', 'took', 'end'], attempts));
  for (const { fencing, error } of task.attempts)
    if (error !== undefined) print(`attempt ${fencing}: ${error}`);
  const saved = task.checkpoints.map((one) => [
    String(one.number),
    showMoment(one.at),
    `${one.label ?? ''}${mark(one)}`,
  ]);
  if (saved.length > 0) print('', table(['checkpoint', 'at', 'holds'], saved));
}

function showValue({ value, long }: TaskPayload): unknown {
  return long === undefined ? value : `${long.bytes} bytes of JSON`;
}
