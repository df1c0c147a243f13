/** The MCP tools. Each needs a row in the permission table, or this file does not compile. */
import * as z from 'zod';
import {
  checkLabel,
  type DocumentTool,
  describeHeldBack,
  describeSearch,
  describeToolResult,
  documentTools,
  filterShape,
  searchDocuments,
  searchToolDescription,
  withFilter,
} from '../../apps/documents/client/index.ts';
import { type DescribedOperation, meshOperations } from '../../apps/llm/tools/mesh-operations.ts';
import { maskCredentials } from '../../apps/masking/credentials.ts';
import { sourceTools } from '../../apps/sources/client/index.ts';
import type { Agent } from '../../client/connection/index.ts';
import { makeId } from '../../client/connection/index.ts';
import type { McpToolName } from '../../node/permissions/integration-operations.ts';
import { AmpError } from '../../protocol/errors.ts';
import { isDid } from '../../protocol/identity/did.ts';
import { askOptions, pickAskOptions } from '../../protocol/job/ask-options.ts';
import type { FileReference } from '../../protocol/messages.ts';
import { baseCommitMark } from '../../protocol/own-marks.ts';
import { isAudienceLabel } from '../../protocol/privacy/index.ts';
import { findAgentByName, listAllAgents } from '../callers/agent-by-name.ts';
import { keptMs } from '../callers/delegate.ts';
import type { AssistantJob } from './asked-jobs.ts';
import type { Assistant } from './assistant.ts';
import { refuseIfLabelled } from './connection-label.ts';
import {
  describeAgents,
  describeJob,
  describeJobs,
  describeMessage,
  describeReceipt,
  pageChars,
} from './describe.ts';
import { replyStatuses } from './mailbox.ts';
import type { McpCall, McpTool } from './mcp-call.ts';
import { sharedTools } from './shared-tools.ts';

const tool = <Input extends z.ZodObject>(mcpTool: McpTool<Input>): McpTool => mcpTool;
const toTool = ({ describe, run, ...head }: DescribedOperation): McpTool => ({
  ...head,
  run: async (input, call) => describe(await run(input, call)),
});
const words = (max: number) => z.string().trim().min(1).max(max);
/** Many clients give a call a minute. */
const wait = (fallback: number, what: string) =>
  z.number().min(0).max(600).default(fallback).describe(`Seconds to wait for ${what}`);
/** A call that sends no progress must end well within that minute, including the time to join the mesh. */
export const waitSecondsMax = 45;
const offset = z.int().min(0).default(0).describe('Position at which to continue a long text');
const files = z
  .array(z.strictObject({ path: words(4_096), text: z.string().optional() }))
  .max(64)
  .default([])
  .describe('Files to attach: a path in the project, or a file name as path with its content as text');
/** How long to wait for a delivery receipt. An online receiver sends it within this time. */
const receiptSeconds = 1.5;

export const mcpTools: Readonly<Record<McpToolName, McpTool>> = {
  find_agents: tool({
    description:
      'Find agents and other assistants by what they can do, best first. Without a query: who is there.',
    input: z.strictObject({
      query: z.string().max(1_000).optional().describe('A skill in plain words, or a name'),
    }),
    isReadOnly: true,
    run: ({ query = '' }, { agent }) => findAgents(agent, query.trim()),
  }),
  ask: tool({
    description:
      'Ask the mesh. Matching agents form a team and answer. A long job continues after this call. For one specific agent, use send_message with as_task. For a skill with arguments, use search_tools.',
    input: z.strictObject({
      question: words(60_000),
      files,
      continue: words(64).optional().describe('Id of the job that this replies to'),
      ...askOptions,
      fresh: z.boolean().optional().describe('Skip the answer cache'),
      wait: wait(45, 'the answer'),
    }),
    async run(input, call) {
      const id = call.assistant.jobs.start(
        {
          query: input.question,
          ...pickAskOptions(input),
          isFresh: input.fresh,
          label: call.label.read(),
          baseCommit: await call.findBaseCommit(),
          files: await attachAll(input.files, call),
        },
        input.continue,
      );
      return showJob(id, { wait: input.wait, offset: 0 }, call);
    },
  }),
  job: tool({
    description: 'Status and result of a job that you asked for, or cancel it. Without an id: your jobs.',
    input: z.strictObject({
      id: words(64).optional(),
      cancel: z.boolean().optional(),
      wait: wait(2, 'its end'),
      offset,
    }),
    async run({ id, cancel, ...rest }, call) {
      if (id === undefined) return describeJobs(call.assistant.jobs.list());
      if (cancel === true) call.assistant.jobs.cancel(id);
      return showJob(id, cancel === true ? { ...rest, wait: 10 } : rest, call);
    },
  }),
  send_message: tool({
    description:
      'Send a message or a task to one agent or assistant, or reply to one. It waits for a receiver that is away.',
    input: z.strictObject({
      text: z.string().min(1).max(1_000_000),
      to: words(128).optional().describe('Name or DID'),
      reply_to: words(64)
        .optional()
        .describe('Id of a message, task or ballot in your inbox, instead of `to`'),
      as_task: z
        .boolean()
        .optional()
        .describe('Send it as a task; scripts and most agents accept only tasks'),
      status: z
        .enum(replyStatuses)
        .optional()
        .describe('Of a reply to a task; the default, done, makes it the final result'),
      files,
    }),
    async run({ text: content, to = '', reply_to: parent, as_task: isTask, status, files: paths }, call) {
      const { assistant, agent } = call;
      const { messages } = assistant;
      if (to === '' && parent === undefined) throw new AmpError('AMP-2201', 'Give `to` or `reply_to`.');
      if (parent !== undefined && messages.find(parent).ballot !== undefined) {
        return [await messages.vote(agent, parent, content)];
      }
      if (paths.length > 0) {
        const receiver =
          parent === undefined ? (await findReceiver(to, call)).to : messages.find(parent).from;
        await checkFileReceiver(receiver, call);
      }
      const attachments = await attachAll(paths, call);
      const task = makeId();
      const award = { type: 'award', id: task, task, fencing: 1, deadlineAt: Date.now() + keptMs } as const;
      const baseCommit = isTask === true ? await call.findBaseCommit() : undefined;
      const ext = baseCommit === undefined ? {} : { ext: { [baseCommitMark]: baseCommit } };
      const draft = { ...(isTask ? award : { type: 'question' as const }), content, attachments, ...ext };
      const id =
        parent === undefined
          ? await messages.send(agent, await findReceiver(to, call), draft)
          : await messages.reply(agent, parent, content, attachments, status);
      return awaitReceipt(id, call);
    },
  }),
  read_inbox: tool({
    description:
      'Read new messages and tasks, and receipts of what you sent. Their senders learn that they were read.',
    input: z.strictObject({
      wait: wait(0, `a message; at most ${waitSecondsMax}`),
      id: words(64).optional().describe('One message again'),
      offset,
    }),
    run: readInbox,
  }),
  announce: tool({
    description:
      'Tell the mesh what you work on or can do, so that fitting questions and tasks come to your inbox.',
    input: z.strictObject({
      work: z.string().trim().max(500).optional().describe('Your current task in a sentence; it expires'),
      can: z.array(words(1_000)).max(16).optional().describe('All your lasting skills, a sentence each'),
    }),
    async run({ can, work }, { assistant, agent, label }) {
      if (work || can?.length) refuseIfLabelled(label);
      if ((can ?? work) === undefined) throw new AmpError('AMP-1502', 'Give `work` or `can`.');
      await assistant.announcements.announce(agent, { can, work: work && (await maskCredentials(work)) });
      if (can === undefined) {
        return [work === '' ? 'Your work is withdrawn.' : 'Your work is announced for this session.'];
      }
      return [
        can.length === 0
          ? 'You announce nothing now.'
          : `Announced as ${assistant.name}; it is kept over restarts.`,
      ];
    },
  }),
  search_documents: tool({
    description: searchToolDescription,
    input: z.strictObject({ query: words(2_000), limit: z.int().min(1).max(20).default(5), ...filterShape }),
    isReadOnly: true,
    async run({ query, limit, ...filter }, { agent, signal, label }) {
      const result = await searchDocuments(agent, query, {
        ...withFilter({ signal, ...label.access() }, filter),
        limit,
      });
      return [describeSearch(result), ...describeHeldBack(result)];
    },
  }),
  list_documents: toDocumentTool(documentTools.list_documents),
  read_document: toDocumentTool(sourceTools.read_document),
  query: toDocumentTool(sourceTools.query),
  query_table: toDocumentTool(documentTools.query_table),
  search_records: toDocumentTool(sourceTools.search_records),
  list_changes: toDocumentTool(sourceTools.list_changes),
  search_memory: toTool(meshOperations.search_memory),
  add_memory: toPublishingTool(toTool(meshOperations.add_memory)),
  traces: toTool(meshOperations.traces),
  queue: toTool(meshOperations.queue),
  search_tools: tool(sharedTools.search_tools),
  call_tool: tool(sharedTools.call_tool),
};

function toPublishingTool({ run, ...head }: McpTool): McpTool {
  return {
    ...head,
    async run(input, call) {
      refuseIfLabelled(call.label);
      return run(input, call);
    },
  };
}

function toDocumentTool({ description, shape, run }: DocumentTool) {
  return tool({
    description,
    input: z.strictObject(shape),
    isReadOnly: true,
    // About 9,000 tokens, which assistants accept as one result.
    run: async (input, { agent, signal, label }) => [
      describeToolResult(await run(input, { agent, signal, passagesMax: 30, ...label.access() })),
    ],
  });
}

export async function findAgents(agent: Agent, query: string): Promise<string[]> {
  // Each job leaves an agent called "asker" behind.
  const all = (await listAllAgents(agent)).filter(({ did, name }) => did !== agent.did && name !== 'asker');
  const named = all
    .filter(({ name = '' }) => name.toLowerCase().includes(query.toLowerCase()))
    .sort((a, b) => Number(b.isOnline) - Number(a.isOnline));
  const skills = query === '' ? [] : await agent.discover(query, { limit: 10, without: [agent.did] });
  const hits = skills.flatMap((skill) => skill.hits.map((hit) => hit.agent));
  const able = (await agent.listAgents(hits)).toSorted((a, b) => hits.indexOf(a.did) - hits.indexOf(b.did));
  const found = [...able, ...named.filter(({ did }) => !hits.includes(did))];
  const none =
    all.length === 0 ? 'Nobody else is in this mesh yet.' : `None of the ${all.length} others fits.`;
  return [`You are ${agent.name} (${agent.did}).`, ...(found.length === 0 ? [none] : describeAgents(found))];
}

/** The mesh forgets the name of who stays away for a day; the assistant's own mail does not. */
async function findReceiver(name: string, { agent, assistant }: McpCall) {
  if (isDid(name)) return { to: name };
  const contacts = assistant.messages.listContacts(name);
  try {
    return { to: (await findAgentByName(agent, name)).did, name };
  } catch (error) {
    if (error instanceof AmpError && error.facts.isUnknown && contacts.length === 1) {
      return { to: contacts[0]!, name };
    }
    throw error;
  }
}

/** @throws AmpError AMP-1212 */
async function checkFileReceiver(receiver: string, { agent, label }: McpCall): Promise<void> {
  const fault = await checkLabel(agent, receiver, label.access());
  if (fault !== undefined) {
    throw new AmpError(
      'AMP-1212',
      `The receiver gets no file: ${fault}.`,
      {},
      undefined,
      'Your user can send it.',
    );
  }
}

function attachAll(given: z.infer<typeof files>, { agent, attach }: McpCall): Promise<FileReference[]> {
  return Promise.all(
    given.map(({ path, text }) =>
      text === undefined ? attach(path) : agent.blobs.put(path.slice(-255), 'text/plain', Buffer.from(text)),
    ),
  );
}

async function showJob(
  id: string,
  input: { wait: number; offset: number },
  call: McpCall,
): Promise<string[]> {
  const { jobs, news, waitFor } = call.assistant;
  const isOver = () => jobs.find(id).state !== 'running';
  const report = (job: AssistantJob) => job.id === id && !isOver() && call.progress(job.steps.at(-1) ?? '');
  const pass = (job: string, line: string) => job === id && call.progress(line);
  news.on('job', report).on('progress', pass);
  // The first step confirms that the mesh has stored the job.
  const isBegun = () => isOver() || jobs.find(id).steps.length > 0;
  await Promise.all([waitFor(isBegun, 30, call.signal), waitFor(isOver, input.wait, call.signal)]).finally(
    () => news.off('job', report).off('progress', pass),
  );
  call.signal.throwIfAborted();
  if (isOver()) jobs.markShown(id);
  for (const turn of jobs.find(id).answer?.next?.conversation ?? []) {
    turn.privateOwners?.filter((owner) => !isAudienceLabel(owner)).forEach(call.label.add);
  }
  return describeJob(jobs.find(id), input.offset, call.locate, call.assistant.nameTool);
}

export async function awaitReceipt(id: string, { assistant, signal }: McpCall): Promise<string[]> {
  const isSettled = () => !['accepted', 'stored'].includes(assistant.messages.sent.get(id)!.level);
  await assistant.waitFor(isSettled, receiptSeconds, signal);
  return [showReceipt(assistant, id), 'Replies and later receipts come to your inbox.'];
}

function showReceipt({ messages: { sent } }: Assistant, id: string): string {
  const mail = sent.get(id)!;
  sent.put({ ...mail, isShown: true });
  return describeReceipt(mail);
}

async function readInbox(input: { wait: number; id?: string | undefined; offset: number }, call: McpCall) {
  const { assistant, agent, signal, locate } = call;
  const { messages } = assistant;
  await messages.catchUp(agent);
  const list = () => (input.id === undefined ? messages.listUnread() : [messages.find(input.id)]);
  const hasNotice = () =>
    messages.sent.list().some(({ notice, level, isShown }) => notice && !isShown && level !== 'processed');
  await assistant.waitFor(
    () => list().length > 0 || hasNotice(),
    Math.min(input.wait, waitSecondsMax),
    signal,
  );
  const lines: string[] = [];
  const shown: string[] = [];
  for (const mail of list()) {
    if (lines.join('').length > pageChars) break;
    const startOffset = input.id === undefined ? 0 : input.offset;
    const messageLines = await describeMessage(mail, startOffset, locate);
    lines.push(...messageLines);
    shown.push(mail.id);
  }
  // The answer of a cancelled call reaches no model.
  signal.throwIfAborted();
  for (const id of shown) messages.markRead(agent, id);
  const receipts = messages.sent.list().filter(({ isShown }) => !isShown);
  return [
    ...(shown.length === 0 ? ['No new messages.'] : lines),
    ...receipts.slice(0, 50).map(({ id }) => showReceipt(assistant, id)),
  ];
}
