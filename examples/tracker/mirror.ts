/**
 * Keeps one ticket for each task on the board of the current repository. A line in the ticket names its task, so this
 * program stores nothing, and a crash causes no duplicate.
 */
import { execFile } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs, promisify } from 'node:util';
import { openGitHub } from './github.ts';
import type { Task, Ticket, Tracker } from './tracker.ts';
import { openVikunja } from './vikunja.ts';

const usage = 'Usage: TRACKER_TOKEN=… node mirror.ts github|vikunja API_URL [--once] [--every SECONDS]';
const statusLine = /ampmesh task ([\w.:-]+) is (ready|held|blocked|landed|cancelled)/;
const hasEnded = (state: string) => state === 'landed' || state === 'cancelled';

async function readTasks(...words: string[]): Promise<Task[]> {
  const { stdout } = await promisify(execFile)('ampmesh', ['task', ...words], { maxBuffer: 2 ** 28 });
  return stdout
    .split('\n')
    .filter(Boolean)
    .map((line) => JSON.parse(line));
}

/** The list leaves out cancelled tasks. The board also forgets old ones, whose tickets then stay as they are. */
async function findUnlisted(id: string): Promise<Task[]> {
  return readTasks('show', '--json', '--', id).catch((error: { stdout?: string; stderr?: string }) => {
    if (!`${error.stdout}${error.stderr}`.includes('AMP-2002')) throw error;
    console.error(`${id}: the board no longer has this task.`);
    return [];
  });
}

async function mirror(tracker: Tracker, listed: readonly Task[]): Promise<void> {
  const tasks = new Map(listed.map((task) => [task.id, task]));
  const tickets = new Map<string, Ticket>();

  for await (const ticket of tracker.list()) {
    const [, id] = statusLine.exec(ticket.body) ?? [];
    if (id === undefined || tickets.has(id)) continue;

    tickets.set(id, ticket);
    if (!tasks.has(id) && !ticket.isClosed) for (const task of await findUnlisted(id)) tasks.set(id, task);
  }

  for (const { id, title, state } of tasks.values()) {
    const line = `ampmesh task ${id} is ${state}`;
    const ticket = tickets.get(id) ?? (await tracker.create(title, line));
    const wanted = { id: ticket.id, body: ticket.body.replace(statusLine, line), isClosed: hasEnded(state) };
    const isOutdated = wanted.body !== ticket.body || wanted.isClosed !== ticket.isClosed;

    if (isOutdated) await tracker.update(wanted, state);
    if (isOutdated || !tickets.has(id)) console.log(`${id}: ticket ${ticket.id} is ${state}`);
  }
}

const { positionals, values } = parseArgs({
  allowPositionals: true,
  options: { once: { type: 'boolean' }, every: { type: 'string', default: '15' } },
});
const [kind, url = ''] = positionals;
const openers = new Map([
  ['github', openGitHub],
  ['vikunja', openVikunja],
]);
const open = openers.get(kind ?? '');
const token = process.env.TRACKER_TOKEN;
if (open === undefined || !token || !URL.canParse(url) || !(Number(values.every) > 0)) {
  console.error(usage);
  process.exit(2);
}

const tracker = open(url.replace(/\/$/, ''), token);
let mirrored = '';
do {
  // The pause comes first, so that the tracker has finished the last request of a crashed run.
  await sleep(Number(values.every) * 1_000);
  try {
    const tasks = await readTasks('list', '--json');
    if (JSON.stringify(tasks) !== mirrored) await mirror(tracker, tasks);
    mirrored = JSON.stringify(tasks);
  } catch (error) {
    console.error(String(error));
    mirrored = '';
    process.exitCode = 1;
  }
} while (!values.once);
