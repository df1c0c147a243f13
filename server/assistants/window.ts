/** Follows the hook events of one open coding assistant, and decides what to tell the assistant at each event. */
import { setTimeout as sleep } from 'node:timers/promises';
import { leaveTraces } from '../../apps/build/board/file-traces.ts';
import { Board } from '../../apps/build/board/index.ts';
import { type HookEvent, type HookInput, listEditedPaths } from './adapters/adapter.ts';
import { listEditWarnings } from './edits.ts';
import type { AnswerHook } from './hook-socket.ts';
import { hintAfterCommand, hintAfterPrompt } from './notes/hints.ts';
import { copyMemoryFiles } from './notes/memory-files.ts';
import type { TeamMemory } from './notes/team-memory.ts';
import {
  listBoardReminders,
  listInboxReminders,
  listWaiting,
  type Reminder,
  toMessage,
} from './reminders.ts';
import { createSessions, markTold, type Session, takesMail } from './sessions.ts';
import { openWaker, type WakerInit } from './waker.ts';
import { describePlace, findWithholding, toInnerPath, type Workspace } from './workspace.ts';

export interface WindowInit extends WakerInit {
  readonly product: string;
  readonly workspace: Workspace;
  readonly memory: TeamMemory;
}

type Handler = (
  session: Session,
  input: HookInput,
  event: HookEvent,
  signal: AbortSignal,
) => Promise<string | undefined>;

/** The assistant waits for its hook. A hint that takes longer comes with the next one. */
const meshWaitMs = 1_500;
/** After the mesh has missed that limit, hooks do not wait for it while the request is open, and at most this long. */
const stalledMsMax = 30_000;

export function openWindow(init: WindowInit): AnswerHook {
  const { assistant, adapter, consent, workspace, memory, onProblem } = init;
  const { announcements, nameTool } = assistant;
  const sessions = createSessions();
  const waker = openWaker(init, sessions);
  const connection = { agent: () => assistant.agent(false), timeoutMs: meshWaitMs };
  const board = workspace.repository === undefined ? undefined : new Board(workspace.repository, connection);
  let stalledUntilMs = 0;

  assistant.setListener(waker);

  /** Resolves with `undefined` if the node is down or slow. */
  async function askMesh<Result>(ask: () => Promise<Result>): Promise<Result | undefined> {
    if (!assistant.isConnected() || Date.now() < stalledUntilMs) return undefined;
    const asking = ask().catch((error: unknown) => void onProblem(error));
    const first = await Promise.race([
      asking.then((result) => ({ result })),
      sleep(meshWaitMs, undefined, { ref: false }),
    ]);
    if (first !== undefined) return first.result;

    stalledUntilMs = Date.now() + stalledMsMax;
    void asking.then(() => {
      stalledUntilMs = 0;
    });
    return undefined;
  }

  async function readBoard(): Promise<readonly Reminder[]> {
    // Most repositories have no board, which is not worth a message after every turn.
    return (
      (board && (await askMesh(() => listBoardReminders(board, assistant.did, nameTool).catch(() => [])))) ??
      []
    );
  }

  /** A reminder comes once during a turn. If the assistant ignores it, it starts one further turn. */
  function takeReminders(session: Session, ofBoard: readonly Reminder[], prefix: '' | 'turn '): string[] {
    if (session !== sessions.current()) return [];
    const waiting = listWaiting(assistant);
    const unread = takesMail(session) ? waiting.unread : [];
    if (unread.some((id) => !session.told.has(prefix + id))) session.mailReminderCount += 1;

    return [...listInboxReminders({ ...waiting, unread }, nameTool), ...ofBoard]
      .filter(({ keys }) => markTold(session, ...keys, ...keys.map((key) => prefix + key)))
      .map(({ line }) => line);
  }

  async function addContext(session: Session, input: HookInput, event: HookEvent) {
    if (adapter.silentEvents?.includes(event)) return undefined;
    const isMain = input.agent_id === undefined;
    const ofBoard = isMain && assistant.isConnected() && markTold(session, 'board') ? await readBoard() : [];
    const lines = [...session.pending.splice(0), ...(isMain ? takeReminders(session, ofBoard, '') : [])];
    return lines.length === 0 ? undefined : toMessage(lines);
  }

  function listPaths(input: HookInput): readonly string[] {
    return [
      ...new Set(listEditedPaths(input).flatMap((path) => toInnerPath(workspace, path, input.cwd) ?? [])),
    ];
  }

  async function noteEdits(session: Session, paths: readonly string[]): Promise<void> {
    if (!consent.shares.has('work')) return;
    if (board === undefined) {
      if (markTold(session, 'untraced')) {
        session.pending.push(`Colleagues are not warned of your edits. ${workspace.problem}`);
      }
      return;
    }

    const open = paths.filter((path) => findWithholding(workspace, path) === undefined);
    if (open.length > 0 && !announcements.hasWork() && markTold(session, 'work')) {
      session.pending.push('Colleagues see which files you edit. Tell them why: call announce with `work`.');
    }
    await askMesh(() => leaveTraces(board, open));
  }

  async function announcePlace(): Promise<void> {
    if (consent.shares.has('work')) announcements.setPlace(await describePlace(workspace));
  }

  const afterTool: Handler = async (session, input, event) => {
    const paths = listPaths(input);
    const { command } = input.tool_input;
    if (paths.length > 0 && event === 'after') await noteEdits(session, paths);

    const result = command === undefined || paths.length > 0 ? undefined : adapter.readResult?.(event, input);
    if (result !== undefined) await askMesh(() => hintAfterCommand(memory, session, command!, result));
    return addContext(session, input, event);
  };

  const handlers: Readonly<Record<HookEvent, Handler>> = {
    start: addContext,
    after: afterTool,
    failed: afterTool,

    async prompt(session, input, event) {
      const { prompt = '' } = input;
      const isOwn = [...session.ownPrompts, '<channel source="ampmesh"'].some((text) =>
        prompt.includes(text),
      );
      if (isOwn || input.agent_id !== undefined) return undefined;

      if (session !== sessions.current()) announcements.clearWork();
      sessions.select(session);
      session.isWoken = false;
      session.mailReminderCount = 0;
      assistant.messages.exchange.notePerson();
      // A wake may have failed, or the model may have ignored it.
      for (const id of listWaiting(assistant).unread) {
        if (session.told.has(`turn ${id}`)) session.told.delete(id);
      }

      announcePlace().catch(onProblem);
      await askMesh(() => hintAfterPrompt(memory, session, prompt));
      return addContext(session, input, event);
    },

    async before(session, input) {
      // The user can change the mode of an idle session, which no hook reports.
      if (session.isWoken && !session.asksPerson && !consent.wakesInAutoMode) {
        return toMessage(['Your user has not allowed waking in this mode. End your turn.']);
      }

      const paths = listPaths(input);
      if (board === undefined || paths.length === 0) return undefined;
      const warnings = (await askMesh(() => listEditWarnings(board, paths))) ?? [];
      const fresh = warnings.filter(({ keys }) => markTold(session, ...keys));
      if (fresh.length === 0) return undefined;

      const advice =
        'This edit was not made, because another agent is changing the same file. Repeat it to go ahead, or first agree by send_message.';
      return [toMessage([advice]), ...fresh.map(({ line }) => line)].join('\n');
    },

    async end(session, input) {
      announcePlace().catch(onProblem);
      copyMemoryFiles(init, input.transcript_path).catch(onProblem);
      memory.lessons.review().catch(onProblem);

      // Cursor and opencode also report a turn that the user has interrupted.
      if ((input.status ?? 'completed') !== 'completed') {
        session.state = 'paused';
        return undefined;
      }

      const lines = takeReminders(session, await readBoard(), 'turn ');
      session.state = lines.length === 0 ? 'idle' : 'busy';
      if (lines.length === 0) return undefined;
      session.ownPrompts.add(toMessage(lines));
      return toMessage(lines);
    },

    async wait(session, _input, _event, signal) {
      if (consent.wakers.length === 0 || session !== sessions.current()) return undefined;
      const { promise, resolve } = Promise.withResolvers<string | undefined>();
      session.release?.(undefined);
      session.release = resolve;
      signal.addEventListener('abort', () => resolve(undefined));

      // Mail may have come since the turn ended.
      for (const mail of assistant.messages.listUnread()) {
        if (!session.told.has(`turn ${mail.id}`)) waker.deliver(mail).catch(onProblem);
      }

      const message = await promise;
      if (session.release === resolve) session.release = undefined;
      return message;
    },
  };

  announcePlace().catch(onProblem);

  return async (event, input, signal) => {
    const session = sessions.open(input);
    announcements.renew();
    if (input.agent_id === undefined && event !== 'wait') {
      session.asksPerson = adapter.asksPerson?.(input) ?? session.asksPerson;
      if (event !== 'start') session.state = 'busy';
    }

    const message = await handlers[event](session, input, event, signal);
    return message === undefined ? {} : adapter.write(event, message, input);
  };
}
