/** Maps a caller's A2A tasks to the mesh, as an award to one agent or as a job, and maps the replies to task states. */

import { Message, Part, Role } from '@a2a-js/sdk';
import { RequestMalformedError, UnsupportedOperationError } from '@a2a-js/sdk/errors';
import * as z from 'zod';
import { contentOfParts, partOfFile } from '../../apps/launch/adapters/a2a-parts.ts';
import { type Agent, type Delivered, makeId, reasonOf } from '../../client/connection/index.ts';
import { runForPayer } from '../../client/internal.ts';
import { payerMark, payerOfMessage } from '../../protocol/calls/index.ts';
import { AmpError, isErrorNamed } from '../../protocol/errors.ts';
import { askOptions } from '../../protocol/job/ask-options.ts';
import { verdicts } from '../../protocol/job/verdict.ts';
import { limits } from '../../protocol/limits.ts';
import type { FileReference } from '../../protocol/messages.ts';
import { askForCaller, type CallerQuestion } from '../callers/ask-for-caller.ts';
import { type IntegrationCaller, keptMs, openDelegate } from '../callers/delegate.ts';
import { type BookedTask, hasEnded, openTaskBook } from './task-store.ts';

/** The maximum number of running jobs per caller. Each holds a space. */
const jobsMax = 64;
/**
 * A result that is only a question. A result with further fields, such as a coding agent's empty patch, is
 * finished.
 */
const questionResult = z.strictObject({ markdown: z.string(), needsInput: z.literal(true) });

export type CallerTasks = ReturnType<typeof openCallerTasks>;

export function openCallerTasks(caller: IntegrationCaller, webhookHosts: readonly string[]) {
  const book = openTaskBook(caller, webhookHosts);
  const jobs = new Map<string, AbortController>();
  const delegate = openDelegate(caller, {
    onMessage,
    onReceipt({ level, ids, reason }) {
      for (const id of ids.filter((id) => book.rows.get(id)?.status.state === 'TASK_STATE_SUBMITTED')) {
        if (level === 'delivered') book.setState(id, 'WORKING');
        if (level === 'dead') book.setState(id, 'FAILED', `The task could not be delivered: ${reason}.`);
      }
    },
  });

  function onMessage(message: Delivered): void {
    const named = 'task' in message ? [message.task] : [message.thread, message.parent];
    const task = named
      .map((id = '') => book.rows.get(id))
      .find((bookedTask) => bookedTask?.worker === message.from);
    if (task === undefined || hasEnded(task)) return;
    const { id, origin } = task;
    const by = { authors: [{ did: message.from, name: message.name }] };
    switch (message.type) {
      case 'progress':
        // A heartbeat must not clear the input-required state.
        if (task.status.state === 'TASK_STATE_INPUT_REQUIRED') return;
        return book.setState(id, 'WORKING', message.content, by);
      case 'partial':
        return book.showPartial(id, message.content, message.index);
      case 'question':
        book.change(id, { question: message.id });
        return book.setState(id, 'INPUT_REQUIRED', message.content, by);
      case 'answer':
        if (message.parent !== id) return book.setState(id, 'WORKING', message.content, by);
        book.change(id, { isJustAnswered: true });
        return book.setState(id, 'COMPLETED', message.content, by);
      case 'result': {
        const files = (message.attachments ?? []).map((file) => partOfFile(file, origin, message.from));
        const question = questionResult.safeParse(message.content).data;
        if (question !== undefined) {
          if (files.length > 0) book.setResult(id, '', files, by);
          book.change(id, { needsAward: true });
          return book.setState(id, 'INPUT_REQUIRED', question.markdown, by);
        }
        book.setResult(id, message.content, files, by);
        return book.setState(id, 'COMPLETED');
      }
      case 'failure':
      case 'decline':
        return book.setState(id, message.type === 'failure' ? 'FAILED' : 'REJECTED', message.reason, by);
      default:
    }
  }

  async function runJob({ id, origin, job = id }: BookedTask, question?: CallerQuestion) {
    const { signal } = jobs.set(id, new AbortController()).get(id)!;
    const onStep = (step: string) => jobs.has(id) && book.setState(id, 'WORKING', step);
    let pieceCount = 0;
    const showPiece = (piece: string, index: number) => jobs.has(id) && book.showPartial(id, piece, index);
    try {
      const { text, files, next, ...facts } = await askForCaller(delegate, {
        id: job,
        question,
        signal,
        onProgress(event) {
          if (event.type === 'stored' && jobs.has(id)) book.change(id, { job: event.job });
          onStep(event.text);
        },
        onActivity: onStep,
        onText: (piece) => showPiece(piece, pieceCount++),
        // An update without `append` replaces the artifact.
        onTextReset: () => showPiece('', 0),
      });
      if (!jobs.has(id)) return;
      const { end, open } = facts;
      book.change(id, { next });
      const state = verdicts[end].a2aState;
      if (state === 'INPUT_REQUIRED') {
        return book.setState(id, state, text, { authors: facts.authors, outcome: facts.outcome });
      }
      const parts = files.map((file) => partOfFile(file, origin, file.from));
      book.setResult(id, text, parts, facts);
      if (state === 'COMPLETED') {
        book.setState(id, state);
      } else {
        book.setState(
          id,
          state,
          [`The job ended as "${end}". The artifact holds the partial result.`, ...open].join('\n'),
        );
      }
    } catch (error) {
      const isNobody = isErrorNamed(error, 'nobody-offered');
      if (jobs.has(id)) book.setState(id, isNobody ? 'REJECTED' : 'FAILED', reasonOf(error));
    } finally {
      jobs.delete(id);
    }
  }

  function openTask({ contextId }: Message, place: Pick<BookedTask, 'worker' | 'origin'>): BookedTask {
    if (!book.rows.hasCapacity() || (place.worker === undefined && jobs.size >= jobsMax)) {
      throw new UnsupportedOperationError(
        new AmpError('AMP-2203', 'Too many tasks of this token are open.').message,
      );
    }
    const status = { state: 'TASK_STATE_SUBMITTED', timestamp: new Date().toISOString() } as const;
    const empty = { history: [], artifacts: [], webhooks: [] };
    return {
      id: makeId(),
      contextId: contextId || makeId(),
      at: Date.now(),
      status,
      ...place,
      ...empty,
    };
  }

  function findToGoOn({ taskId, contextId }: Message): BookedTask {
    const task = book.find(taskId);
    if (contextId !== '' && contextId !== task.contextId) {
      throw new RequestMalformedError('The task has another contextId.');
    }
    if (hasEnded(task) || (task.worker === undefined && !isWaitingForCaller(task))) {
      throw new UnsupportedOperationError(
        'This task accepts no more messages. Send a new one without taskId.',
      );
    }
    return task;
  }

  for (const task of book.rows.list()) {
    if (task.worker === undefined && !hasEnded(task) && !isWaitingForCaller(task)) {
      runJob(task).catch(caller.onProblem);
    }
  }

  return {
    book,
    agent: delegate.agent,
    /**
     * Stores a message in a new task or in the task that the message names. The message is sent to the mesh later,
     * by `pass`.
     */
    async receive(message: Message, place: Pick<BookedTask, 'worker' | 'origin'>) {
      const options = z
        .object(askOptions)
        .safeParse(place.worker === undefined ? (message.metadata ?? {}) : {});
      if (!options.success) throw new RequestMalformedError(`metadata: ${z.prettifyError(options.error)}`);
      const agent = await delegate.agent();
      const { attachments, parts } = await keepFiles(agent, message.parts, place.origin);
      const isNew = message.taskId === '';
      const task = isNew ? openTask(message, place) : findToGoOn(message);
      const { id, contextId, worker: to, question, needsAward = false } = task;
      const fencing = (task.fencing ?? 1) + Number(needsAward);
      const files = [...(task.files ?? []), ...attachments].slice(-limits.attachmentsMax);
      const messageJson = Message.toJSON({ ...message, parts, taskId: id, contextId }) as object;
      if (isNew) book.rows.put({ ...task, history: [messageJson] });
      else {
        book.change(id, {
          history: [...task.history, messageJson],
          ...(to === undefined && { job: makeId() }),
        });
      }
      if (to !== undefined && (needsAward || attachments.length > 0)) {
        book.change(id, { needsAward: false, fencing, files });
      }
      if (!isNew) book.setState(id, 'WORKING');
      const content = contentOfParts(message.parts);
      const context = { a2a: { messageId: message.messageId, contextId } };
      // A Python agent asks through this route, also for the payer of its own request.
      const payer = payerOfMessage({ ext: message.metadata });
      const ext = payer && { ext: { [payerMark]: payer.pass } };
      const head = { to, thread: id, content, attachments, context, ttlMs: keptMs, ...ext };
      async function pass(): Promise<void> {
        const text = typeof content === 'string' ? content : JSON.stringify(content);
        if (to === undefined) {
          const earlier =
            task.next ??
            book.rows.list().findLast((bookedTask) => bookedTask.contextId === contextId && bookedTask.next)
              ?.next;
          const asked = {
            ...earlier,
            isFresh: message.metadata?.fresh === true,
            ...options.data,
            query: text,
            files: [...(earlier?.files ?? []), ...attachments],
          };
          return void runForPayer(payer, () => runJob(book.find(id), asked)).catch(caller.onProblem);
        }
        const turn = needsAward
          ? { content: formatHistory([...task.history, messageJson]), attachments: files }
          : { id };
        const sent =
          isNew || needsAward
            ? agent.send({ ...head, ...turn, type: 'award', task: id, fencing, deadlineAt: task.at + keptMs })
            : agent.send({ ...head, type: 'answer', parent: question ?? id });
        await sent.catch((error: unknown) => book.setState(id, 'FAILED', reasonOf(error)));
      }
      return { id, pass };
    },
    async cancel({ id, worker: to }: BookedTask): Promise<void> {
      book.setState(id, 'CANCELED');
      jobs.get(id)?.abort();
      if (to !== undefined) {
        await (await delegate.agent()).send({ type: 'cancel', to, task: id, ttlMs: keptMs });
      }
    },
    isBusy(): boolean {
      book.failOverdue();
      return !book.rows.list().every(hasEnded);
    },
    close(): void {
      jobs.clear();
      book.close();
      delegate.close();
    },
  };
}

function isWaitingForCaller({ status }: BookedTask): boolean {
  return status.state === 'TASK_STATE_INPUT_REQUIRED';
}

/** A new award repeats the conversation, because the agent may have kept nothing of the last one. */
function formatHistory(history: readonly object[]): string {
  const turns = history.map((message) => {
    const { role, parts } = Message.fromJSON(message);
    const content = contentOfParts(parts);
    const speaker = role === Role.ROLE_AGENT ? 'Agent' : 'User';
    const contentText = typeof content === 'string' ? content : JSON.stringify(content);
    return `${speaker}: ${contentText}`;
  });
  return turns.join('\n\n');
}

/** Bytes go to the node's files; the task's history holds their addresses. */
async function keepFiles(agent: Agent, given: readonly Part[], origin: string) {
  const attachments: FileReference[] = [];
  const parts = [...given];
  for (const [at, { content, filename, mediaType }] of given.entries()) {
    if (content?.$case !== 'raw') continue;
    const file = await agent.blobs.put(
      filename || `file-${at}`,
      mediaType || 'application/octet-stream',
      content.value,
    );
    attachments.push(file);
    parts[at] = Part.fromJSON(partOfFile(file, origin, agent.did));
  }
  return { attachments, parts };
}
