/** `ampmesh mcp`: the assistant starts this process and talks to it on stdin and stdout. */
import { existsSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { isAbsolute, join, relative, resolve, sep } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { McpServer } from '@modelcontextprotocol/server';
import { serveStdio } from '@modelcontextprotocol/server/stdio';
import { type BoardSession, openBoardSession } from '../../apps/build/board/index.ts';
import { findBaseCommit, readWorkerName } from '../../apps/build/git/index.ts';
import { checkAttachments, upload } from '../../apps/documents/files/attachments.ts';
import { releaseDocuments } from '../../apps/documents/files/release-documents.ts';
import { folderOfAgent, keepKey } from '../../apps/host/agent-home.ts';
import { saveFile } from '../../apps/host/fetch-file.ts';
import { fromStore, reasonOf } from '../../client/connection/index.ts';
import { listLocalNodes } from '../../node/local/local-nodes.ts';
import { AmpError } from '../../protocol/errors.ts';
import { fenceText } from '../../protocol/models/fence.ts';
import { type ConsentFlags, needsHooks, readConsent } from '../../server/assistants/consent.ts';
import type { IntegrationCaller } from '../../server/callers/delegate.ts';
import { type Assistant, openAssistant } from '../../server/mcp/assistant.ts';
import { openAssistantHome } from '../../server/mcp/assistant-home.ts';
import { describeWaiting, originOf } from '../../server/mcp/describe.ts';
import { type AssistantDisk, createAssistantServer } from '../../server/mcp/server.ts';
import { startLastingNode } from '../agent/start-local-node.ts';
import { findNodes, type NodeChoice } from '../connect/find-nodes.ts';
import { openPersonKey } from '../connect/person-key.ts';
import { note } from '../terminal/screen.ts';
import { isAnsweredByNotes, openPeer } from './open-peer.ts';
import { publishWaitingWork } from './waiting-work.ts';

export interface McpFlags extends NodeChoice, ConsentFlags {
  /** The product whose hooks this server answers. */
  readonly assistant?: string | undefined;
  readonly tools?: 'few' | 'all' | undefined;
  readonly name?: string;
  readonly files?: string;
  readonly localModel?: boolean | undefined;
}

/** The number of characters of a message in a wake-up notification. `read_inbox` returns the whole message. */
const previewChars = 500;
/** The size limit for files that are downloaded automatically. */
const savedBytesMax = 64 * 2 ** 20;
/** Long enough for a Raft election, and short enough for the minute that MCP clients give a call. */
const boardTimeoutMs = 20_000;
const closeMs = 1_500;
/** The names of MCP clients that are known to ignore the notifications of channels. */
const withoutChannels = /codex|opencode|gemini|qwen|cursor|visual studio/i;

/** Serve until stdin ends. The client is answered at once; tools wait for the node. */
export async function serveAssistant(flags: McpFlags): Promise<void> {
  const consent = readConsent(flags);
  if (flags.assistant === undefined && needsHooks(consent)) {
    throw new AmpError('AMP-1502', 'Those flags need hooks. Give them to "ampmesh mcp install".');
  }

  const notices: string[] = [];
  const tell = (line: string): void => {
    note(line);
    notices.push(line);
  };
  // A worker starts its coding agent in a new folder for each task, so the name cannot come from the folder.
  const workerName = readWorkerName('.');
  const name =
    workerName === undefined
      ? flags.name
      : `${workerName.replaceAll(/[^\p{L}\p{N}@._-]+/gu, '-').slice(0, 50)}-tools`;
  const home = await openAssistantHome(name, process.cwd(), tell);
  const store = fromStore(home.store);
  const onProblem = (problem: unknown) => note(reasonOf(problem));
  const caller: IntegrationCaller = {
    name: home.name,
    key: await keepKey(home),
    store,
    async findNodes(isAwaited) {
      const isNamed = (flags.node ?? process.env.AMPMESH_NODE) !== undefined;
      if (isAwaited && !isNamed && listLocalNodes().length === 0) tell(await startLastingNode());
      return findNodes(flags, 'agent').map(({ agentUrl: url, token }) => ({ url, token }));
    },
    onProblem,
  };
  const assistant = openAssistant(caller, {
    exchangeMax: consent.exchangeMax,
    hasShortList: flags.tools === 'few',
    isLocal: flags.localModel === true,
    isAnsweredByNotes,
  });
  const hasNotes = workerName === undefined && (flags.assistant ?? flags.share ?? flags.tools) !== undefined;
  const peer = hasNotes
    ? await openPeer({ assistant, consent, store, onProblem }, flags.files ?? '.', flags.assistant)
    : undefined;
  if (process.stdin.isTTY) {
    note(
      'This MCP server waits for an assistant on stdin. To add it to your assistant, run: ampmesh mcp install',
    );
  }
  const disk = openDisk(flags.files, join(home.folder, 'files'));
  const board = workerName === undefined ? keepBoard(assistant, flags.files ?? '.') : undefined;
  const afterCall =
    (workerName ?? peer?.hooks) === undefined ? publishWaitingWork(assistant, home.folder) : undefined;
  let server: McpServer | undefined;
  // With --wake, only the owner's rule may wake the assistant.
  const wakeForUnread = wakeOnNews(assistant, () => (consent.wakers.length === 0 ? server : undefined));
  function attach(made: McpServer): void {
    server = made;
    const mayHaveChannel = !withoutChannels.test(made.server.getClientVersion()?.name ?? '');
    if (flags.assistant === undefined && mayHaveChannel) assistant.setListener({ canHear: async () => true });
  }
  const served = serveStdio(({ era }) => {
    const made = createAssistantServer({
      assistant,
      disk,
      notices,
      afterCall,
      openBoard: board?.open,
      noteTools: peer?.tools,
      onCall(_id, meta) {
        if (typeof meta?.threadId === 'string') peer?.hooks?.noteCaller(meta.threadId);
      },
    });
    if (era === 'modern') attach(made);
    made.server.oninitialized = () => {
      attach(made);
      wakeForUnread();
    };
    return made;
  });
  await new Promise((end) => {
    process.stdin.once('close', end).once('end', end);
    process.once('SIGTERM', end).once('SIGINT', end);
  });
  peer?.hooks?.close();
  await served.close();
  await board?.close();
  assistant.close();
  home.store.close();
  // A job that still runs must not hold the process: its client waits for it to end.
  setTimeout(() => process.exit(), 200).unref();
}

/** Opens the repository's board on first use. If a killed predecessor held a task, its lease is renewed from the start. */
function keepBoard(assistant: Assistant, folder: string) {
  const heldFile = join(folderOfAgent(assistant.name), 'uses-board');
  let opening: Promise<BoardSession> | undefined;
  async function openSession(): Promise<BoardSession> {
    const connection = {
      agent: () => assistant.agent(),
      owner: await openPersonKey(),
      timeoutMs: boardTimeoutMs,
    };
    const session = await openBoardSession(folder, connection, (problem) => note(reasonOf(problem)));
    writeFileSync(heldFile, '');
    return session;
  }
  function open(): Promise<BoardSession> {
    opening ??= openSession().catch((error: unknown) => {
      // The user may run `git init` or `git fetch --unshallow` and try again.
      opening = undefined;
      throw error;
    });
    return opening;
  }
  if (existsSync(heldFile)) {
    open()
      .then((session) => session.resume())
      .catch((error: unknown) => note(reasonOf(error)));
  }
  return {
    open,
    /** Gives the held tasks back. If no node answers in time, their leases expire. */
    async close(): Promise<void> {
      const closing = opening
        ?.then((session) => session.close())
        .then(() => rmSync(heldFile, { force: true }));
      await Promise.race([
        closing?.catch((error: unknown) => note(reasonOf(error))),
        sleep(closeMs, undefined, { ref: false }),
      ]);
    },
  };
}

/**
 * Notifies the MCP client of each new message and finished job. Clients without channels ignore this and none confirms
 * it, so nothing is marked as read. Returns a function that announces what is already waiting.
 * @see https://code.claude.com/docs/en/channels-reference
 */
function wakeOnNews(assistant: Assistant, current: () => McpServer | undefined): () => void {
  const { news, messages, jobs } = assistant;
  function wake(content: string, meta: Readonly<Record<string, string>>): void {
    current()
      ?.server.notification({ method: 'notifications/claude/channel', params: { content, meta } })
      .catch((error: unknown) => note(`The assistant could not be woken: ${reasonOf(error)}`));
  }
  news.on('message', (message) => {
    // A flood costs the model a few turns, not one for each message.
    if (messages.listUnread().length > 5) return;
    const { id, from, name, text } = message;
    const preview = text.length > previewChars ? `${text.slice(0, previewChars).toWellFormed()}…` : text;
    const fenced = fenceText({ text: preview, origin: originOf(message), sender: { did: from, name } });
    // The client wraps this in a tag, which the text must not close.
    wake(`New in your inbox; call read_inbox.\n${fenced.replaceAll('<', '&lt;')}`, { id, from });
  });
  news.on('job', ({ id, state }) => {
    // A call that waits for the job shows its end first, so check a tick later whether a wake is still
    // needed.
    if (state !== 'running') {
      setImmediate(
        () =>
          jobs.find(id).isShown ||
          wake(`Job ${id} has ended; call ${assistant.nameTool('job')} with this id.`, { job: id }),
      );
    }
  });
  return () => {
    for (const line of describeWaiting(assistant)) wake(line, {});
  };
}

/**
 * Restricts attachments to the project's non-hidden files, because a prompt injection could make the model send a file.
 */
function openDisk(chosen: string | undefined, received: string): AssistantDisk {
  const root = resolve(chosen ?? '.');
  const stepsTo = (path: string) => relative(realpathSync(root), realpathSync(path));
  const isOutside = (steps: string) =>
    isAbsolute(steps) || steps.split(sep).some((step) => step.startsWith('.'));
  return {
    findBaseCommit: () => findBaseCommit(root),
    async attach(agent, path) {
      if (chosen === undefined && !isOutside(relative(root, homedir()))) {
        throw new AmpError('AMP-2204', `The assistant started ampmesh in ${root}, which is not a project.`);
      }
      const file = checkAttachments([resolve(root, path)])[0]!;
      if (file.path !== resolve(root, path)) {
        throw new AmpError('AMP-1502', `${path} is a folder: attach its files.`);
      }
      if (isOutside(stepsTo(file.path))) {
        throw new AmpError('AMP-2204', `${path} is hidden or lies outside ${root}, and may hold secrets.`);
      }

      // A model has named the file, so it gets no exemption as a file that the user typed does.
      const [withheld] = (await releaseDocuments([file.path], { root })).withheld;
      if (withheld !== undefined) throw new AmpError('AMP-2204', `${path} ${withheld.reason}.`);
      return upload(agent, file);
    },
    async save(agent, { sha256, name }, from) {
      const path = join(received, `${sha256.slice(0, 12)}-${name.replaceAll(/[^\w.-]+/g, '_').slice(-100)}`);
      if (existsSync(path)) return path;
      return saveFile(agent, { sha256, from }, path, savedBytesMax).then(() => path, reasonOf);
    },
  };
}
