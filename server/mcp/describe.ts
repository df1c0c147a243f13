/**
 * Formats mesh data for an LLM. Untrusted text is always fenced; only fixed wording, ids, DIDs and numbers appear
 * outside fences.
 */

import type { AttachedAgent } from '../../client/connection/index.ts';
import { describeLacks } from '../../protocol/job/verdict.ts';
import type { FileReference } from '../../protocol/messages.ts';
import { type ForeignText, fenceText, oneLine } from '../../protocol/models/fence.ts';
import type { AssistantJob } from './asked-jobs.ts';
import type { Assistant } from './assistant.ts';
import type { InboxMessage, SentMessage } from './mailbox.ts';
import type { NameTool } from './short-list.ts';

/** Where the assistant can read a file: a path or the address of a resource. */
export type LocateFile = (file: FileReference, from: string) => Promise<string>;

/** The maximum characters of one text in a tool result, about 5,000 tokens. */
export const pageChars = 20_000;
const agentsShown = 50;

/** One page of a long text, and how to get the next. */
export function fencePage(foreign: ForeignText, offset: number, next: (offset: number) => string): string {
  const end = offset + pageChars;
  const page = fenceText({ ...foreign, text: foreign.text.slice(offset, end).toWellFormed() });
  const rest = foreign.text.length - end;
  return rest > 0 ? `${page}\n${rest} more characters: ${next(end)}.` : page;
}

export function describeAgents(agents: readonly AttachedAgent[]): string[] {
  const shown = agents.slice(0, agentsShown).map(({ did, name, isOnline, capabilities }) =>
    fenceText({
      origin: `capabilities (${isOnline ? 'online' : 'away'})`,
      sender: { did, name },
      text: capabilities.length === 0 ? 'none announced' : oneLine(capabilities.join('; '), 400),
    }),
  );
  const rest = agents.length - shown.length;
  return rest > 0 ? [...shown, `And ${rest} more: search with find_agents.`] : shown;
}

export function originOf({ id, at, task, ballot, answers }: InboxMessage): string {
  const about = answers === undefined ? '' : `, in reply to your ${answers}`;
  let kind: 'ballot' | 'task' | 'message' = 'message';
  if (ballot) kind = 'ballot';
  else if (task) kind = 'task';

  return `${kind} ${id}${about}, sent ${new Date(at).toISOString()}`;
}

export async function describeMessage(
  message: InboxMessage,
  offset: number,
  locate: LocateFile,
): Promise<string[]> {
  const { id, from, name, text, task, ballot, known } = message;
  const foreign = { text, origin: originOf(message), sender: { did: from, name } };
  const isOpen = (task?.endsAt ?? 0) > Date.now();
  const todo = isOpen
    ? `Its sender waits for the result: send_message with reply_to ${id}. For a reply that is not the result, set status to working or question.`
    : 'This task has ended.';
  return [
    fencePage(foreign, offset, (next) => `read_inbox with id ${id} and offset ${next}`),
    ...(await describeFiles(
      message.files.map((file) => ({ ...file, from })),
      locate,
    )),
    ...(known === undefined ? [] : [fenceText({ origin: 'related claims', text: JSON.stringify(known) })]),
    ...(task === undefined ? [] : [todo]),
    ...(ballot === undefined
      ? []
      : [`Vote by ${new Date(ballot.endsAt).toISOString()}: send_message with reply_to ${id}.`]),
  ];
}

const receiptWords: Readonly<Record<SentMessage['level'], string>> = {
  accepted: "accepted (your node keeps it until the receiver's node has it)",
  stored: "stored (it waits at the receiver's node until the receiver connects)",
  delivered: "delivered (the receiver's program has it; not known to be read)",
  gone: 'probably delivered (it is no longer waiting and has not failed; you were offline for the receipt)',
  processed: 'read',
  dead: 'not delivered',
};

export function describeReceipt({ id, to, name = to, level, reason, notice }: SentMessage): string {
  const line = `Your message ${id} to ${oneLine(name, 100)}: ${receiptWords[level]}${reason === undefined ? '' : ` (${reason})`}.`;
  if (notice === undefined || level === 'processed') return line;
  return `${line} It waits for the assistant's next turn.\n${fenceText({ origin: 'why it was not woken', text: notice })}`;
}

const stateWords: Partial<Record<AssistantJob['state'], string>> = {
  deadline: 'stopped at the time limit',
  budget: 'stopped when the budget was spent',
  'needs-input': 'needs your input: the answer is a question; reply by ask with `continue`',
  asker: 'cancelled',
  'nobody-left': 'stopped because no agent was left',
};

export function describeJobs(jobs: readonly AssistantJob[]): string[] {
  const line = ({ id, state, question }: AssistantJob) =>
    `${id} ${stateWords[state] ?? state}: ${oneLine(question, 100)}`;
  return jobs.length === 0
    ? ['You have asked nothing yet.']
    : ['Newest first:', ...jobs.slice(-50).reverse().map(line)];
}

export function describeSteps({ id, steps }: AssistantJob, count = steps.length): string {
  return fenceText({ origin: `timeline of job ${id}`, text: steps.slice(-count).join('\n') });
}

export async function describeJob(
  job: AssistantJob,
  offset: number,
  locate: LocateFile,
  nameTool: NameTool,
): Promise<string[]> {
  const { id, state, answer, failure = '' } = job;
  const head = `Job ${id}: ${stateWords[state] ?? state}.`;
  if (state === 'running') {
    return [`${head} Fetch its result later with the tool ${nameTool('job')}.`, describeSteps(job, 5)];
  }
  if (answer === undefined && state === 'cancelled') return [head];
  if (answer === undefined) return [head, fenceText({ origin: 'the reason', text: failure })];
  const { authors, text, open } = answer;
  const sender = authors.length === 1 ? authors[0] : undefined;
  const list = (origin: string, lines: readonly string[]) =>
    lines.length === 0
      ? []
      : [fenceText({ origin, text: lines.map((line) => oneLine(line, 600)).join('\n') })];
  return [
    answer.cachedAt === undefined ? head : `${head} Cached since ${new Date(answer.cachedAt).toISOString()}.`,
    ...(answer.outcome === undefined ? [] : [`Outcome: ${answer.outcome}.`]),
    ...(answer.lacks?.length ? [`${describeLacks(answer)} (lacks: ${answer.lacks.join(', ')}).`] : []),
    text === ''
      ? 'The job produced no answer.'
      : fencePage(
          { text, origin: `answer of job ${id}`, sender },
          offset,
          (next) => `${nameTool('job')} with offset ${next}`,
        ),
    ...list('its authors', sender === undefined ? authors.map(({ did, name }) => `${did} ${name}`) : []),
    ...list('still open', open),
    ...(await describeFiles(answer.files, locate)),
  ];
}

async function describeFiles(files: readonly (FileReference & { from: string })[], locate: LocateFile) {
  const lines: string[] = [];
  for (const file of files) {
    lines.push(`${oneLine(file.name, 255)} (${file.bytes} bytes): ${await locate(file, file.from)}`);
  }
  return lines.length === 0 ? [] : [fenceText({ origin: 'its files', text: lines.join('\n') })];
}

/** The footer of every tool result, which lets clients without notifications learn of new messages. */
export function describeWaiting({ messages, jobs, nameTool }: Assistant): string[] {
  const unread = messages.listUnread().length;
  const lost = messages.sent.list().filter(({ level, isShown }) => level === 'dead' && !isShown).length;
  const ended = jobs.list().filter(({ state, isShown }) => state !== 'running' && !isShown);
  return [
    ...(unread === 0 ? [] : [`Waiting: ${unread} unread in your inbox (read_inbox).`]),
    ...(lost === 0 ? [] : [`Waiting: ${lost} of your messages could not be delivered (read_inbox).`]),
    ...ended.slice(-5).map(({ id }) => `Waiting: job ${id} has ended (${nameTool('job')}).`),
  ];
}
