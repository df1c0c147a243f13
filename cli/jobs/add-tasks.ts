/** `ampmesh queue add`: tasks from the command line, from the lines of a file, or by a schedule. */

import { hash } from 'node:crypto';
import { createReadStream, existsSync } from 'node:fs';
import { buffer } from 'node:stream/consumers';
import { isDeepStrictEqual } from 'node:util';
import { bulkhead } from 'cockatiel';
import { checkTaskFiles, upload } from '../../apps/documents/files/attachments.ts';
import { saveResultFiles } from '../../apps/host/task-files.ts';
import type { Agent } from '../../client/connection/index.ts';
import { isPassing, type Queue, QueueLink } from '../../client/queue/index.ts';
import { AmpError, isErrorNamed } from '../../protocol/errors.ts';
import { countOf } from '../../protocol/formatting/count-of.ts';
import { parseJsonExactly } from '../../protocol/json.ts';
import { queueLimits } from '../../protocol/queue/requests.ts';
import type { QueueStats, ScheduleOverlap, TaskEnded, TaskShown } from '../../protocol/queue/task-record.ts';
import { decodeText } from '../../protocol/text/index.ts';
import { readAttachFlag } from '../ask/attach.ts';
import { readEncodingFlag } from '../flags/encoding-flag.ts';
import { exitCodes, reportError } from '../terminal/exit.ts';
import { block, json, note, print } from '../terminal/screen.ts';
import { asPerson, type PersonFlags, readSpanMs, readWhole } from './as-person.ts';
import { checkSelector } from './check-selector.ts';
import { readQueueName } from './queue-name.ts';
import { showMoment } from './show-task.ts';

type Worded =
  'from' | 'id' | 'on' | 'priority' | 'delay' | 'key' | 'limit' | 'tries' | 'timeout' | 'cron' | 'timezone';
export interface AddFlags extends PersonFlags, Readonly<Partial<Record<Worded, string>>> {
  readonly attach?: readonly string[];
  readonly encoding?: string;
  readonly after?: string[];
  readonly keys?: string[];
  readonly overlap?: ScheduleOverlap;
  readonly files?: boolean;
  readonly parse?: boolean;
  readonly unique?: boolean;
  readonly wait?: boolean;
  readonly out: string;
}

/**
 * The batch size. Each batch's ids are printed before the next is sent, so that a failure leaves no doubt about what
 * was added.
 */
const addedAtOnce = 2_000;
const withFilesAtOnce = 50;
const fetchedAtOnce = 200;
const uploadedAtOnce = 4;
const progressMs = 3_000;

/** Warns about values that are probably not what the user meant to add. */
function warnAboutValues(said: readonly string[], texts: readonly string[]): void {
  const [only = ''] = said;
  if (texts.length === 1 && /\.(csv|tsv|txt|jsonl)$/i.test(only) && existsSync(only)) {
    note(
      `Warning: the task's value is the file name "${only}", not the file's content. Use --from to add a task for each line, or --files to attach the file.`,
    );
  }
  const rounded = texts.find((text) => /^\d[.,]\d+E\+\d\d$/.test(text));
  if (rounded !== undefined) {
    note(
      `Warning: "${rounded}" looks like a long id that a spreadsheet rounded. Export that column as text.`,
    );
  }
  const padded = texts.filter((text) => text !== text.trim()).length;
  if (padded > 0) {
    note(`Warning: there are spaces at the start or end of ${padded} of the values. The spaces are kept.`);
  }
}

export async function addTasks(name: string, said: readonly string[], flags: AddFlags): Promise<void> {
  const texts = [
    ...said,
    ...(flags.from === undefined ? [] : await readTaskLines(flags.from, flags.encoding)),
  ];
  const { id, key, after, keys, cron, timezone, overlap } = flags;
  if (texts.length === 0) {
    throw new AmpError(
      'AMP-1502',
      'There is nothing to add. Pass values, or read them from a file with --from FILE.',
    );
  }
  if (texts.length > 1 && (id ?? cron) !== undefined) {
    throw new AmpError(
      'AMP-1502',
      '--id and --cron take one value. To add each value only once, use --unique.',
    );
  }
  if (flags.unique === true && (id ?? flags.files) !== undefined) {
    throw new AmpError('AMP-1502', '--unique cannot be combined with --id or --files.');
  }
  if (cron !== undefined && id === undefined) throw new AmpError('AMP-1502', 'Name the schedule with --id.');
  if (overlap !== undefined && cron === undefined) throw new AmpError('AMP-1502', '--overlap needs --cron.');
  const hasTaskOnlyFlags = (after ?? keys ?? flags.on) !== undefined;
  if (cron !== undefined && hasTaskOnlyFlags) {
    throw new AmpError('AMP-1502', '--cron cannot be combined with --after, --keys or --on.');
  }
  if (flags.files === true && (flags.parse ?? cron) !== undefined) {
    throw new AmpError('AMP-1502', '--files cannot be combined with --parse or --cron.');
  }
  if (flags.files !== true) warnAboutValues(said, texts);
  const ownFiles = flags.files === true ? checkTaskFiles(texts) : [];
  const tasks = texts.map((text, at) => ({
    own: ownFiles[at],
    value: flags.parse === true ? parse(text) : text,
    label: text.slice(0, 80).toWellFormed(),
    id: flags.unique === true ? hash('sha256', text).slice(0, 32) : id,
  }));
  const attached = await readAttachFlag(flags.attach ?? []);
  const delayMs = readSpanMs('--delay', flags.delay);
  const terms = {
    key,
    ...(flags.on !== undefined && { on: flags.on }),
    priority: readWhole('--priority', flags.priority),
    limit: readWhole('--limit', flags.limit),
    tries: readWhole('--tries', flags.tries),
    timeoutMs: readSpanMs('--timeout', flags.timeout),
  };
  await asPerson(flags, async (agent, init) => {
    const queue = agent.queue(readQueueName(name), init);
    const warning = flags.on === undefined ? undefined : await checkSelector(agent, queue, flags.on);
    if (warning !== undefined) note(warning);

    const files = await Promise.all(attached.map((file) => upload(agent, file)));
    if (cron !== undefined) {
      const { value, label } = tasks[0]!;
      const set = await queue.schedule(id!, { cron, timezone, overlap }, value, { ...terms, files, label });
      return print(flags.json === true ? json(set) : `${set.name}: next at ${showMoment(set.nextAt)}`);
    }
    if (texts.length > addedAtOnce) await checkCapacity(agent, new QueueLink(agent, queue.name, init), tasks);
    const awaited: string[] = [];
    const uploads = bulkhead(uploadedAtOnce, withFilesAtOnce);
    const beganAtMs = Date.now();
    let toldAtMs = beganAtMs;
    while (tasks.length > 0) {
      if (Date.now() - toldAtMs > progressMs && flags.json !== true) {
        toldAtMs = Date.now();
        note(`Added ${texts.length - tasks.length} of ${texts.length}.`);
      }
      const nextTasks = tasks.splice(0, flags.files === true ? withFilesAtOnce : addedAtOnce);
      const carried = await Promise.all(
        nextTasks.map(async ({ own }) =>
          own === undefined ? files : [await uploads.execute(() => upload(agent, own)), ...files],
        ),
      );
      const added = await Promise.allSettled(
        nextTasks.map(({ value, label, id: own }, at) =>
          queue.add(value, { ...terms, id: own, after, keys, delayMs, files: carried[at], label }),
        ),
      );
      const ids = added.flatMap((outcome) => (outcome.status === 'fulfilled' ? [outcome.value] : []));
      const failure = added.find((outcome) => outcome.status === 'rejected');
      if (id !== undefined && failure === undefined) {
        await refuseOtherValue(new QueueLink(agent, queue.name, init), queue, id, nextTasks[0]!.value);
      }
      if (flags.wait === true) awaited.push(...ids);
      const unfinished = failure === undefined ? [] : awaited;
      const shown = flags.wait !== true ? ids : unfinished;
      for (const taskId of shown) print(flags.json === true ? json({ id: taskId }) : taskId);
      if (failure === undefined) continue;
      const storedCount = texts.length - tasks.length - nextTasks.length + ids.length;
      const doubt = isPassing(failure.reason)
        ? ' Up to 500 more may have been stored without a confirmation.'
        : '';
      if (texts.length > 1) {
        note(
          `Stored ${storedCount} of ${texts.length} tasks, whose ids are printed. Value number ${texts.length - tasks.length - nextTasks.length + added.indexOf(failure) + 1} is the first that failed.${doubt} ${flags.unique === true ? 'Repeat the command to add the rest. A value whose task you have deleted would be added again, so leave those out.' : 'Repeating the command would add the stored tasks again; --unique prevents that from the start.'}`,
        );
      }
      throw failure.reason;
    }
    const stored =
      flags.unique === true
        ? `${countOf(texts.length, 'value is', 'values are')} stored, each only once`
        : `Added ${texts.length}`;
    if (flags.wait === true) note(`${stored}; waiting for workers. They stay in the queue if you stop here.`);
    else if (toldAtMs !== beganAtMs) note(`Added ${texts.length} of ${texts.length}.`);
    const labels = texts.values();
    while (awaited.length > 0) {
      for (const ended of await Promise.allSettled(
        awaited.splice(0, fetchedAtOnce).map((taskId) => fetchEnded(queue, taskId)),
      )) {
        const label = labels.next().value!.slice(0, 200);
        if (ended.status === 'fulfilled') await printEnded(agent, ended.value, flags);
        else {
          if (flags.json !== true) note(`No result for ${label}:`);
          reportError(ended.reason, flags.json === true);
          process.exitCode = exitCodes.failure;
        }
      }
    }
  });
}

/** The queue keeps the first task of an id, so its result would not be the result for this value. */
async function refuseOtherValue(link: QueueLink, queue: Queue, id: string, value: unknown): Promise<void> {
  if (isDeepStrictEqual(await link.unpack((await queue.show(id)).input), value)) return;
  throw new AmpError('AMP-2004', `Nothing was added: the task ${id} already exists with a different value.`);
}

/** Refuses a list that cannot fit, before any of it is stored. A guest token may not read the counts. */
export async function checkCapacity(
  agent: Agent,
  link: QueueLink,
  tasks: readonly { readonly id?: string | undefined }[],
): Promise<void> {
  const stats = await Array.fromAsync(new QueueLink(agent, undefined).page<QueueStats>('stats', {})).catch(
    (error: AmpError) => {
      if (!isErrorNamed(error, 'no-right')) throw error;
    },
  );
  // On NATS a large queue moves to a log of its own, which has no such limit.
  const { explain } = await new QueueLink(agent, undefined).call('keepers', {});
  if (stats !== undefined && explain.external !== undefined) return;
  const limit = stats === undefined ? queueLimits.openOfGuestMax : queueLimits.openMax;
  const openCount = (stats ?? []).reduce((sum, { waiting, working }) => sum + waiting + working, 0);
  if (openCount + tasks.length <= limit) return;
  const ids = tasks.flatMap(({ id }) => id ?? []);
  const count = tasks.length - ids.length + (await countUnknown(link, [...new Set(ids)]));
  if (openCount + count > limit) {
    throw new AmpError(
      'AMP-2005',
      `Nothing was added: ${count} new and ${countOf(openCount, 'open task')} exceed the limit of ${limit}.`,
    );
  }
}

/** `results` answers in order, leaves out open tasks, and stops when its page is full. */
async function countUnknown(link: QueueLink, ids: readonly string[]): Promise<number> {
  let count = 0;
  for (let at = 0; at < ids.length;) {
    const some = ids.slice(at, at + queueLimits.batchMax);
    const { items } = await link.call<TaskEnded>('results', { ids: some });
    count += items.filter(({ state }) => state === 'unknown').length;
    at += items.length === 0 ? some.length : some.indexOf(items.at(-1)!.id) + 1;
  }
  return count;
}

/** Waits for the task's end. @throws AmpError when it has no result. */
export async function fetchEnded(queue: Queue, id: string) {
  return { result: await queue.result(id), task: await queue.show(id) };
}

/** Print a result, and save its files. */
export async function printEnded(
  agent: Agent,
  { result, task }: Awaited<ReturnType<typeof fetchEnded>>,
  flags: PersonFlags & { readonly out: string },
): Promise<void> {
  const files = await saveResultFiles(agent, task, flags.out);
  if (flags.json === true) print(json({ id: task.id, value: await readValue(agent, task), result, files }));
  else print(typeof result === 'string' ? block(result) : json(result ?? null));
  if (files.length > 0 && flags.json !== true) note(...files);
  if (task.isDegraded === true) note(`${task.id} is degraded: a part of its result is missing.`);
}

/** A long value is stored as a file. If that cannot be read, the result is still worth printing. */
function readValue(agent: Agent, { id, input }: TaskShown): Promise<unknown> {
  return new QueueLink(agent, undefined)
    .unpack(input)
    .catch((error: Error) => note(`The value of ${id} is left out: ${error.message}`));
}

export async function readTaskLines(file: string, encoding?: string): Promise<readonly string[]> {
  return (await readTaskText(file, encoding)).split(/\r\n?|\n/).filter((line) => line.trim() !== '');
}

export async function readTaskText(file: string, encoding?: string): Promise<string> {
  const stated = await readEncodingFlag(encoding);
  try {
    const bytes = await buffer(file === '-' ? process.stdin : createReadStream(file));
    const decoded = decodeText(bytes, stated);
    if (decoded === null) throw new Error('it holds binary data');
    for (const guess of decoded.notes) note(`${file}: ${guess}`);
    return decoded.text;
  } catch (cause) {
    throw new AmpError(
      'AMP-1502',
      `${file} cannot be read as lines of text: ${(cause as Error).message}.`,
      { file },
      cause,
    );
  }
}

function parse(text: string): unknown {
  try {
    return parseJsonExactly(text);
  } catch (cause) {
    throw new AmpError('AMP-1502', `Nothing was added: ${text.slice(0, 80)} is not valid JSON.`, {}, cause);
  }
}
