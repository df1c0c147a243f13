/**
 * The A2A 1.0 methods for one request. The SDK handles only the wire format. Its request handler ties a task to one
 * call, whereas these tasks outlive calls, offline agents and node restarts.
 */
import { on } from 'node:events';
import {
  type AgentCard,
  type ListTasksRequest,
  Message,
  type SendMessageRequest,
  StreamResponse,
  Task,
  TaskPushNotificationConfig,
  TaskState,
} from '@a2a-js/sdk';
import {
  PushNotificationNotSupportedError,
  RequestMalformedError,
  TaskNotCancelableError,
  TaskNotFoundError,
  UnsupportedOperationError,
} from '@a2a-js/sdk/errors';
import type { A2ARequestHandler } from '@a2a-js/sdk/server';
import { type Access, authorize } from '../../node/permissions/index.ts';
import type { A2aMethodName } from '../../node/permissions/integration-operations.ts';
import type { CallerTasks } from './caller-tasks.ts';
import { type BookedTask, hasEnded } from './task-store.ts';
import { isListedWebhook, type Webhook } from './webhooks.ts';

export interface A2aCall extends Pick<BookedTask, 'worker' | 'origin'> {
  readonly tasks: CallerTasks;
  readonly access: Access;
  readonly card: AgentCard;
  readonly webhookHosts: readonly string[];
  /** Aborts when the caller disconnects. */
  readonly signal: AbortSignal;
}

/** The maximum number of webhooks per task. */
const webhooksMax = 8;
const partsMax = 1_000;

export function createA2aMethods({
  tasks,
  access,
  card,
  webhookHosts,
  signal,
  ...place
}: A2aCall): A2ARequestHandler {
  const { book } = tasks;

  function allow(method: A2aMethodName): void {
    const allowed = authorize(access, `a2a ${method}`);
    if (!allowed.ok) {
      throw new UnsupportedOperationError(`${allowed.refusal.code} ${allowed.refusal.message}`);
    }
    if (method.includes('Push') && webhookHosts.length === 0) {
      throw new PushNotificationNotSupportedError(
        'Start the node with --webhooks HOST to allow push notifications to that host.',
      );
    }
  }

  function readWebhook({ id, url, token, authentication }: TaskPushNotificationConfig): Webhook {
    allow('CreateTaskPushNotificationConfig');
    if (!isListedWebhook(webhookHosts, url)) {
      throw new RequestMalformedError("The webhook's host is not in the node's setting `webhooks`.");
    }
    return { id: id || crypto.randomUUID(), url, token, authentication };
  }

  function setWebhook(taskId: string, id: string, ...webhook: Webhook[]): void {
    const webhooks = [...book.find(taskId).webhooks.filter((webhook) => webhook.id !== id), ...webhook];
    if (webhooks.length > webhooksMax) {
      throw new RequestMalformedError(`A task can have at most ${webhooksMax} webhooks.`);
    }
    book.change(taskId, { webhooks });
  }

  const listWebhooks = (taskId: string) =>
    book.find(taskId).webhooks.map((webhook) => TaskPushNotificationConfig.fromJSON({ ...webhook, taskId }));

  /** The task as it is now, then each change from this moment on, until it ends or, if asked, needs the caller. */
  function follow(
    id: string,
    until: 'end' | 'pause',
    historyLength?: number,
  ): AsyncGenerator<StreamResponse, void> {
    const value = showTask(book.find(id), historyLength);
    const updates = signal.aborted ? [] : on(book.updates, id, { signal });
    return (async function* () {
      yield { payload: { $case: 'task', value } };
      try {
        for await (const [update] of updates) {
          yield StreamResponse.fromJSON(update);
          const now: Pick<BookedTask, 'status'> | undefined = update.statusUpdate;
          if (now === undefined) continue;
          if (hasEnded(now) || (until === 'pause' && now.status.state === 'TASK_STATE_INPUT_REQUIRED')) {
            return;
          }
        }
      } catch (error) {
        if (!signal.aborted) throw error;
      }
    })();
  }

  async function send({ message, configuration }: SendMessageRequest) {
    if (!message?.messageId || message.parts.length === 0 || message.parts.some((part) => !part.content)) {
      throw new RequestMalformedError('A message needs a messageId, and parts with text, data, raw or url.');
    }
    if (message.parts.length > partsMax) {
      throw new RequestMalformedError(`A message can have at most ${partsMax} parts.`);
    }
    const { taskPushNotificationConfig: push, historyLength } = configuration ?? {};
    const webhook = push && readWebhook(push);
    const { id, pass } = await tasks.receive(message, place);
    if (webhook !== undefined) setWebhook(id, webhook.id, webhook);
    const updates = follow(id, 'pause', historyLength);
    await pass();
    return { id, updates };
  }

  return {
    getAgentCard: async () => card,
    async getAuthenticatedExtendedAgentCard() {
      allow('GetExtendedAgentCard');
      throw new UnsupportedOperationError(
        'There is no extended card. The ordinary card already needs a token and is complete.',
      );
    },
    async sendMessage(request) {
      allow('SendMessage');
      const { id, updates } = await send(request);
      if (request.configuration?.returnImmediately !== true) while ((await updates.next()).done !== true);
      const task = book.find(id);
      return task.isJustAnswered
        ? Message.fromJSON(task.status.message)
        : showTask(task, request.configuration?.historyLength);
    },
    async *sendMessageStream(request) {
      allow('SendStreamingMessage');
      yield* (await send(request)).updates;
    },
    async *resubscribe({ id }) {
      allow('SubscribeToTask');
      if (hasEnded(book.find(id))) {
        throw new UnsupportedOperationError('The task has ended: GetTask has its result.');
      }
      yield* follow(id, 'end');
    },
    async getTask({ id, historyLength }) {
      allow('GetTask');
      return showTask(book.find(id), historyLength);
    },
    async listTasks(request) {
      allow('ListTasks');
      return listPage(
        book.rows.list().filter(({ worker }) => worker === place.worker),
        request,
      );
    },
    async cancelTask({ id }) {
      allow('CancelTask');
      const task = book.find(id);
      if (!hasEnded(task)) {
        await tasks.cancel(task);
      } else if (task.status.state !== 'TASK_STATE_CANCELED') {
        throw new TaskNotCancelableError('The task has ended.');
      }
      return showTask(book.find(id));
    },
    async createTaskPushNotificationConfig(config) {
      const webhook = readWebhook(config);
      setWebhook(config.taskId, webhook.id, webhook);
      return { ...config, id: webhook.id };
    },
    async getTaskPushNotificationConfig({ taskId, id }) {
      allow('GetTaskPushNotificationConfig');
      const config = listWebhooks(taskId).find((webhook) => webhook.id === id);
      if (config === undefined) throw new TaskNotFoundError('The task has no webhook of this id.');
      return config;
    },
    async listTaskPushNotificationConfigs({ taskId }) {
      allow('ListTaskPushNotificationConfigs');
      return { configs: listWebhooks(taskId), nextPageToken: '' };
    },
    async deleteTaskPushNotificationConfig({ taskId, id }) {
      allow('DeleteTaskPushNotificationConfig');
      setWebhook(taskId, id);
    },
  };
}

function showTask(task: BookedTask, historyLength = task.history.length): Task {
  return Task.fromJSON({ ...task, history: historyLength > 0 ? task.history.slice(-historyLength) : [] });
}

/** The latest change first. A page's token is the place of its last task in that order. */
function listPage(all: readonly BookedTask[], request: ListTasksRequest) {
  const { pageSize = 50, pageToken, contextId, status, statusTimestampAfter: after, historyLength } = request;
  const afterMs = after ? Date.parse(after) : 0;
  const isInRange = pageSize >= 1 && pageSize <= 100;
  if (!isInRange) throw new RequestMalformedError('pageSize must be from 1 to 100.');
  if (
    status === TaskState.UNRECOGNIZED ||
    Number.isNaN(afterMs) ||
    !/^(\d+_[\w-]+)?$/.test(pageToken ?? '')
  ) {
    throw new RequestMalformedError('status, statusTimestampAfter or pageToken cannot be read.');
  }
  const placeOf = (task: BookedTask) => `${Date.parse(task.status.timestamp)}_${task.id}`;
  const fitting = all
    .filter((task) => !contextId || task.contextId === contextId)
    .filter(
      (task) =>
        (!status || task.status.state === TaskState[status]) && Date.parse(task.status.timestamp) >= afterMs,
    )
    .sort((a, b) => (placeOf(a) < placeOf(b) ? 1 : -1));
  const left = fitting.filter((task) => !pageToken || placeOf(task) < pageToken);
  const page = left.slice(0, pageSize);
  return {
    tasks: page.map((task) =>
      showTask(request.includeArtifacts ? task : { ...task, artifacts: [] }, historyLength),
    ),
    nextPageToken: left.length > page.length ? placeOf(page.at(-1)!) : '',
    pageSize,
    totalSize: fitting.length,
  };
}
