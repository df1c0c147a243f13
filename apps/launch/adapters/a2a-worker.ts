/**
 * Wraps an external A2A agent as a worker. The skills of its agent card become capabilities, and each task is forwarded
 * to it.
 */
import { hash } from 'node:crypto';
import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import {
  CancelTaskRequest,
  GetTaskRequest,
  type Part,
  SendMessageRequest,
  type Task,
  TaskState,
} from '@a2a-js/sdk';
import {
  type Client,
  ClientFactory,
  DefaultAgentCardResolver,
  JsonRpcTransportFactory,
  RestTransportFactory,
} from '@a2a-js/sdk/client';
import { ExponentialBackoff, handleType, retry } from 'cockatiel';
import { reasonOf, type TeamContent } from '../../../client/internal.ts';
import { proxyFetch } from '../../../node/internal.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { oneLine } from '../../../protocol/models/fence.ts';
import type { AgentSeat } from '../../host/agent-kind.ts';
import { createFileNames } from '../../host/file-names.ts';
import { readSavedText } from '../../host/settings-file.ts';
import { contentOfParts, joinChunks, partOfContent } from './a2a-parts.ts';
import type { OutsideRequest, OutsideWorker } from './worker-types.ts';

/** Timeout for fetching an agent card or cancelling a task. */
const answerMsMax = 10_000;
const pollMs = { first: 100, max: 3_000 };
/** Total size limit of a task's files, which are sent inline. */
const filesBytesMax = 16 * 2 ** 20;
/** The node's limit of capabilities per agent. */
const skillsMax = 64;

/** A 429 or 5xx response. The server may answer a later request. */
class ServerBusyError extends Error {}

/** @throws AmpError AMP-2205 when no card can be read */
export async function openA2aWorker(address: string, tokenFile: string | undefined): Promise<OutsideWorker> {
  try {
    const { origin } = new URL(address);
    const token = tokenFile === undefined ? undefined : readSavedText(tokenFile).trim();
    const fetchImpl: typeof fetch = async (url, init) => {
      const headers = new Headers(init?.headers);
      // A card may point to any origin, so send the token only to the one that the user gave.
      if (token !== undefined && new URL(String(url)).origin === origin) {
        headers.set('authorization', `Bearer ${token}`);
      }
      const response = await proxyFetch(url, {
        ...init,
        headers,
        signal: init?.signal ?? AbortSignal.timeout(answerMsMax),
      });
      if (response.status === 429 || response.status >= 500) {
        throw new ServerBusyError(`HTTP ${response.status}: ${oneLine(await response.text(), 300)}`);
      }
      return response;
    };
    const options = { fetchImpl, legacyCompat: { enabled: true } };
    const cardUrl = address.endsWith('.json')
      ? address
      : `${address.replace(/\/$/, '')}/.well-known/agent-card.json`;
    const card = await new DefaultAgentCardResolver(options).resolve(cardUrl, '');
    const transports = [new JsonRpcTransportFactory(options), new RestTransportFactory(options)];
    const client = await new ClientFactory({ transports }).createFromAgentCard(card);
    const skills = (card.skills ?? []).map(({ name, description }) => description || name);
    const can = (skills.length > 0 ? skills : [card.description || card.name]).map((text) =>
      oneLine(text, 1_000),
    );
    const work = async (request: OutsideRequest, seat: AgentSeat) =>
      readResult(await sendTask(client, request, seat), request.out);
    return {
      name: card.name,
      can: can.length > skillsMax ? [oneLine(card.description, 1_000), ...can.slice(0, skillsMax - 1)] : can,
      concurrencyMax: 16,
      work,
      vote: work,
    };
  } catch (error) {
    const hint = /\b40[13]\b/.test(reasonOf(error)) ? ' Give its token with --a2a-token-file.' : '';
    throw new AmpError(
      'AMP-2205',
      `No A2A agent answers at ${address}: ${reasonOf(error)}.${hint}`,
      {},
      error,
    );
  }
}

/** Sends a task and polls its state. Polling works with every A2A agent and needs no long-lived connection. */
async function sendTask(
  client: Client,
  { work, files, ballot }: OutsideRequest,
  seat: AgentSeat,
): Promise<readonly Part[]> {
  const { signal } = work;
  if (files.reduce((sum, { path }) => sum + statSync(path).size, 0) > filesBytesMax) {
    throw new Error('an A2A agent accepts at most 16 MiB of files');
  }
  const attached = files.map(({ name, mediaType, path }) => ({
    filename: name,
    mediaType,
    raw: readFileSync(path, 'base64'),
  }));
  const parts = [
    partOfContent(work.content),
    ...(work.revise === undefined ? [] : [partOfContent(work.revise)]),
    ...attached,
  ];
  const message = {
    messageId: `${work.id}-${work.fencing}`,
    // Callers choose their ids, so the sender is part of the context: nobody can continue another's conversation.
    contextId: work.contextId && hash('sha256', `${work.from} ${work.contextId}`).slice(0, 32),
    role: 'ROLE_USER',
    parts,
    metadata: {
      from: work.from,
      ...(work.known !== undefined && { known: work.known }),
      ...(ballot && { ballot }),
    },
  };
  const request = SendMessageRequest.fromJSON({ message, configuration: { returnImmediately: true } });
  const first = await client.sendMessage(request, { signal });
  if ('messageId' in first) return first.parts;
  const { id } = first;
  // `fetch` throws a TypeError when the network fails.
  const retrying = retry(handleType(TypeError).orType(ServerBusyError), {
    maxAttempts: 10,
    backoff: new ExponentialBackoff(),
  });
  let task: Task = first;
  const isIn = (...states: TaskState[]) => states.some((state) => task.status?.state === state);
  const atWork = [TaskState.TASK_STATE_SUBMITTED, TaskState.TASK_STATE_WORKING];
  try {
    for (let waitMs = pollMs.first; isIn(...atWork); waitMs = Math.min(pollMs.max, waitMs * 1.5)) {
      await pause(waitMs, undefined, { signal });
      task = await retrying.execute(
        () => client.getTask(GetTaskRequest.fromJSON({ id }), { signal }),
        signal,
      );
    }
  } finally {
    if (isIn(...atWork, TaskState.TASK_STATE_INPUT_REQUIRED, TaskState.TASK_STATE_AUTH_REQUIRED)) {
      await client
        .cancelTask(CancelTaskRequest.fromJSON({ id }))
        .catch((error: unknown) => seat.warn(`could not cancel its task ${id}: ${reasonOf(error)}`));
    }
  }
  const said = task.status?.message?.parts ?? [];
  if (!isIn(TaskState.TASK_STATE_COMPLETED)) {
    throw new Error(`${TaskState[task.status?.state ?? 0]}: ${JSON.stringify(contentOfParts(said))}`);
  }
  return task.artifacts.length > 0 ? task.artifacts.flatMap((artifact) => joinChunks(artifact.parts)) : said;
}

function readResult(parts: readonly Part[], out: string): TeamContent {
  const names = createFileNames(out);
  for (const { content, filename } of parts) {
    if (content?.$case === 'raw') {
      writeFileSync(join(out, names.place(basename(filename.replaceAll('\\', '/')))), content.value);
    }
  }
  return contentOfParts(parts);
}
