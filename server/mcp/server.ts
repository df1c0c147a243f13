/** The MCP server of one assistant, for one connection or one HTTP request. */

import { isUtf8 } from 'node:buffer';
import {
  McpServer,
  type RequestId,
  ResourceTemplate,
  type ServerContext,
} from '@modelcontextprotocol/server';
import type { BoardSession } from '../../apps/build/board/index.ts';
import { readSmallFile } from '../../apps/host/fetch-file.ts';
import type { Agent } from '../../client/connection/index.ts';
import { readProjectVersion } from '../../node/package-info.ts';
import { type Access, authorize } from '../../node/permissions/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { fieldsOf } from '../../protocol/fields-of.ts';
import type { FileReference } from '../../protocol/messages.ts';
import { fenceRule } from '../../protocol/models/fence.ts';
import type { Assistant } from './assistant.ts';
import { createBoardTools } from './board-tools.ts';
import { type ConnectionLabel, privateReminder } from './connection-label.ts';
import { describeJobs, describeSteps, describeWaiting, fencePage } from './describe.ts';
import type { McpCall, McpTool } from './mcp-call.ts';
import { nameInFullList, nameInShortList } from './short-list.ts';
import { createMoreTool, listTools } from './tool-list.ts';
import { findAgents, mcpTools } from './tools.ts';

/** The disk of the assistant's machine. */
export interface AssistantDisk {
  attach(agent: Agent, path: string): Promise<FileReference>;
  /** The commit that the assistant's folder has checked out, if it is a git repository. */
  findBaseCommit(): Promise<string | undefined>;
  /** Downloads a file and returns its location, or the reason why it could not be saved. */
  save(agent: Agent, file: FileReference, from: string): Promise<string>;
}

export interface McpServerInit {
  readonly assistant: Assistant;
  /** @default the assistant's own */
  readonly label?: ConnectionLabel;
  /** The permissions of the caller's token. Absent over stdio, where the node checks each tool's messages. */
  readonly access?: Access;
  /** Over stdio only: a caller over HTTP never reaches the node's disk. */
  readonly disk?: AssistantDisk;
  /** The task board of the assistant's repository; over stdio only. */
  readonly openBoard?: (() => Promise<BoardSession>) | undefined;
  readonly noteTools?: Readonly<Record<string, McpTool>> | undefined;
  /** Called when a tool call begins. */
  readonly onCall?: (id: RequestId, meta: Readonly<Record<string, unknown>> | undefined) => void;
  readonly afterCall?: (() => void) | undefined;
  /** Lines for the end of the next answer. */
  readonly notices?: string[];
}

const version = readProjectVersion();
/** These apply the connection's label, or send nothing. */
const checkedTools = ['ask', 'job', 'read_inbox', 'add_lesson'];
/** The size limit of a file that is read as an MCP resource. */
const resourceBytesMax = 4 * 2 ** 20;
/**
 * Claude Code shows its model only the names of tools until it loads them, so the instructions must say when to use
 * the tools.
 */
const sourcesRule =
  "Your team's machines share sources there: documents, notes, code, git history, logs, databases and command output. " +
  'For an error, an incident or a fact that your folder does not explain, call search_documents, then follow each ' +
  'identifier with search_records. To count, compare or grep, call query.';

export function createAssistantServer(init: McpServerInit): McpServer {
  const { assistant, access, disk, openBoard, notices = [], label = assistant.label } = init;
  const { hasShortList } = assistant;
  const fullTools = { ...mcpTools, ...init.noteTools, ...(openBoard && createBoardTools(openBoard)) };
  const tools = hasShortList ? { ...fullTools, more: createMoreTool(fullTools) } : fullTools;
  const server = new McpServer(
    { name: 'ampmesh', version },
    {
      capabilities: {
        logging: {},
        ...(disk === undefined ? {} : { experimental: { 'claude/channel': {} } }),
      },
      instructions:
        `You are "${assistant.name}" in a mesh of agents and other assistants. ${sourcesRule} ` +
        `To act, find an agent's skill with ${(hasShortList ? nameInShortList : nameInFullList)('search_tools')}. ` +
        `When told of a message, call read_inbox; answer by send_message with reply_to. ${fenceRule}`,
    },
  );
  for (const [name, { input: inputSchema, run }] of Object.entries(tools)) {
    server.registerTool(name, { inputSchema }, async (given, context) => {
      const allowed = access === undefined ? undefined : authorize(access, `tool ${name}`);
      if (allowed?.ok === false) throw new AmpError(allowed.refusal.code, allowed.refusal.message);
      init.onCall?.(context.mcpReq.id, context.mcpReq._meta);
      const lines = await openCall(init, context)
        .then((call) => run(given, call))
        .finally(assistant.noteCall());
      init.afterCall?.();
      const called = name === 'more' ? String(given.tool) : name;
      const isUnchecked = !fieldsOf(fieldsOf(fullTools)[called]).isReadOnly && !checkedTools.includes(called);
      const reminders = isUnchecked && label.read().length > 0 ? [privateReminder] : [];
      if ('content' in lines) {
        return {
          ...lines,
          content: [...lines.content, ...reminders.map((text) => ({ type: 'text' as const, text }))],
        };
      }
      const text = [...lines, ...reminders, ...notices.splice(0), ...describeWaiting(assistant)].join('\n');
      return { content: [{ type: 'text', text }] };
    });
  }
  server.server.setRequestHandler('tools/list', () => ({ tools: listTools(tools, hasShortList) }));
  addResources(server, assistant);
  return server;
}

async function openCall(
  { assistant, disk, label = assistant.label }: McpServerInit,
  { mcpReq }: ServerContext,
): Promise<McpCall> {
  const agent = await assistant.agent();
  const progressToken = mcpReq._meta?.progressToken;
  let progress = 0;
  return {
    assistant,
    agent,
    label,
    signal: mcpReq.signal,
    locate: async (file, from) => disk?.save(agent, file, from) ?? `ampmesh://files/${file.sha256}/0`,
    findBaseCommit: async () => disk?.findBaseCommit(),
    async attach(path) {
      if (disk === undefined) {
        throw new AmpError(
          'AMP-2204',
          'Over HTTP, the MCP server does not read files from disk. Send the content of the file as `text`.',
        );
      }
      return disk.attach(agent, path);
    },
    progress(message, counts) {
      if (progressToken === undefined) return;
      // The protocol requires each value to be greater than the last.
      progress = counts === undefined ? progress + 1 : Math.max(counts.progress ?? 0, progress + 1e-6);
      const params = {
        progressToken,
        progress,
        message,
        ...(counts?.total !== undefined && { total: counts.total }),
      };
      // A client that has gone needs no progress.
      mcpReq.notify({ method: 'notifications/progress', params }).catch(() => undefined);
    },
  };
}

function addResources(server: McpServer, assistant: Assistant): void {
  const { jobs } = assistant;
  const mimeType = 'text/markdown';
  const about = (description: string) => ({ description, mimeType });
  const page = (uri: URL, lines: readonly string[]) => ({
    contents: [{ uri: uri.href, mimeType, text: lines.join('\n') }],
  });
  server.registerResource('agents', 'ampmesh://agents', about('Who is in the mesh'), async (uri) =>
    page(uri, await findAgents(await assistant.agent(), '')),
  );
  server.registerResource('jobs', 'ampmesh://jobs', about('The jobs that you asked for'), (uri) =>
    page(uri, describeJobs(jobs.list())),
  );
  const timelines = new ResourceTemplate('ampmesh://jobs/{id}/timeline', {
    list: undefined,
    complete: { id: (typed) => jobs.list().flatMap(({ id }) => (id.startsWith(typed) ? [id] : [])) },
  });
  server.registerResource('timeline', timelines, about('Who did what in a job'), (uri, { id }) =>
    page(uri, [describeSteps(jobs.find(String(id)))]),
  );
  const files = new ResourceTemplate('ampmesh://files/{sha256}/{offset}', { list: undefined });
  server.registerResource(
    'file',
    files,
    about('A file of a job or message'),
    async (uri, { sha256, offset }) => {
      const file = [
        ...jobs.list().flatMap(({ answer }) => answer?.files ?? []),
        ...assistant.messages.inbox
          .list()
          .flatMap(({ files: all, from }) => all.map((attachment) => ({ ...attachment, from }))),
      ].find((attachment) => attachment.sha256 === sha256);
      if (file === undefined) throw new AmpError('AMP-2202', 'No job or message of yours has this file.');
      const bytes = await readSmallFile(await assistant.agent(), file, resourceBytesMax);
      if (!isUtf8(bytes)) {
        return { contents: [{ uri: uri.href, mimeType: file.mediaType, blob: bytes.toString('base64') }] };
      }
      const foreign = { text: bytes.toString(), origin: 'a file', sender: { did: file.from } };
      return page(uri, [
        fencePage(foreign, Number(offset) || 0, (next) => `ampmesh://files/${file.sha256}/${next}`),
      ]);
    },
  );
}
