/** The A2A tasks of one caller, stored in the JSON of the specification. Each change goes to streams and webhooks. */
import { EventEmitter } from 'node:events';
import { TaskNotFoundError } from '@a2a-js/sdk/errors';
import { partOfContent } from '../../apps/launch/adapters/a2a-parts.ts';
import type { TeamContent } from '../../client/connection/index.ts';
import type { FileReference } from '../../protocol/messages.ts';
import type { CallerAnswer } from '../callers/ask-for-caller.ts';
import { openIntegrationRows } from '../callers/caller-records.ts';
import { type IntegrationCaller, keptMs } from '../callers/delegate.ts';
import { createWebhookSender, type Webhook } from './webhooks.ts';

const endStates = ['COMPLETED', 'FAILED', 'CANCELED', 'REJECTED'] as const;
type State = (typeof endStates)[number] | 'SUBMITTED' | 'WORKING' | 'INPUT_REQUIRED';

export interface BookedTask {
  /** The A2A task id, which is also the id of the award and the task in the mesh. */
  readonly id: string;
  readonly contextId: string;
  readonly status: {
    readonly state: `TASK_STATE_${State}`;
    readonly timestamp: string;
    readonly message?: object;
  };
  readonly history: readonly object[];
  readonly artifacts: readonly object[];
  /** The DID of the agent that has it; none for a job of the mesh. */
  readonly worker: string | undefined;
  /** The origin through which the caller reaches this node. */
  readonly origin: string;
  /** Integer Unix ms. */
  readonly at: number;
  readonly webhooks: readonly Webhook[];
  /** Id of the agent's last question. */
  readonly question?: string;
  /** True if the agent's last result was a question. That ended its award, so the reply needs a new one. */
  readonly needsAward?: boolean;
  /** The fencing number of the latest award. @default 1 */
  readonly fencing?: number;
  /** The files that the caller has sent to the agent. */
  readonly files?: readonly FileReference[];
  /** For a mesh job: the conversation that the caller's next message in this task or context continues. */
  readonly next?: CallerAnswer['next'] | undefined;
  /** The job of the latest turn. @default the task's id */
  readonly job?: string;
  /** True if the agent replied with a message instead of a result. */
  readonly isJustAnswered?: boolean;
}

/** The maximum number of messages kept in a task's history. */
const historyMax = 100;

export function hasEnded({ status }: Pick<BookedTask, 'status'>): boolean {
  return endStates.some((state) => status.state === `TASK_STATE_${state}`);
}

export function openTaskBook(caller: IntegrationCaller, webhookHosts: readonly string[]) {
  const rows = openIntegrationRows<BookedTask>(caller.store, 'a2a-tasks', hasEnded);
  /** Emits each task's updates under its id, as `StreamResponse` JSON. */
  const updates = new EventEmitter().setMaxListeners(0);
  const sender = createWebhookSender(webhookHosts, caller.onProblem);

  function find(id: string): BookedTask {
    const task = rows.get(id);
    if (task === undefined) throw new TaskNotFoundError('This token has no task with this id.');
    return task;
  }

  function change(id: string, more: Partial<BookedTask>): void {
    const task = { ...find(id), ...more };
    rows.put({ ...task, history: task.history.slice(-historyMax) });
  }

  /** Progress and partial results go to open streams only: they may come many times a second. */
  function publish(
    id: string,
    kind: 'statusUpdate' | 'artifactUpdate',
    body: object,
    isLasting: boolean,
  ): void {
    const { contextId, webhooks } = find(id);
    const update = { [kind]: { taskId: id, contextId, ...body } };
    updates.emit(id, update);
    if (isLasting) sender.send(id, webhooks, update);
  }

  function setState(id: string, state: State, words?: TeamContent, metadata?: object): void {
    const task = rows.get(id);
    if (task === undefined || hasEnded(task)) return;
    const head = {
      messageId: crypto.randomUUID(),
      role: 'ROLE_AGENT',
      taskId: id,
      contextId: task.contextId,
    };
    const said = words === undefined ? [] : [{ ...head, parts: [partOfContent(words)], metadata }];
    const status = {
      state: `TASK_STATE_${state}` as const,
      timestamp: new Date().toISOString(),
      ...(said[0] && { message: said[0] }),
    };
    const isNew = state !== 'WORKING' || task.status.state !== status.state;
    if (isNew) {
      change(id, { status, history: [...task.history, ...(state === 'INPUT_REQUIRED' ? said : [])] });
    }
    publish(id, 'statusUpdate', { status }, isNew);
  }

  return {
    rows,
    updates,
    find,
    change,
    setState,
    showPartial(id: string, content: TeamContent, index: number): void {
      const artifact = { artifactId: 'result', parts: [partOfContent(content)] };
      publish(id, 'artifactUpdate', { artifact, append: index > 0 }, false);
    },
    /** Replaces the partial results with the final one. `metadata` names its authors. */
    setResult(id: string, content: TeamContent, files: readonly object[], metadata: object): void {
      const task = rows.get(id);
      if (task === undefined || hasEnded(task)) return;
      const parts = content === '' && files.length > 0 ? files : [partOfContent(content), ...files];
      const artifact = { artifactId: 'result', parts, metadata };
      change(id, { artifacts: [artifact] });
      publish(id, 'artifactUpdate', { artifact, lastChunk: true }, true);
    },
    failOverdue(): void {
      for (const { id, at } of rows.list()) {
        if (at + keptMs < Date.now()) setState(id, 'FAILED', 'No result came within a week.');
      }
    },
    close: sender.stop,
  };
}
