/** Serves the mesh as a model: `/v1/models` and `/v1/chat/completions` of the OpenAI API. The API key is a node token. */

import { hash } from 'node:crypto';
import { promisify } from 'node:util';
import express, { type Request, type Response } from 'express';
import * as z from 'zod';
import type { AttachedAgent } from '../../client/connection/index.ts';
import { type Agent, makeId, reasonOf } from '../../client/connection/index.ts';
import type { IntegrationHandler } from '../../node/http/integrations.ts';
import { AmpError, type ErrorName, errorNameOf } from '../../protocol/errors.ts';
import { parseVote } from '../../protocol/job/ask-options.ts';
import { suggestAutoModel } from '../../protocol/models/shared-models.ts';
import { findAgentByName, listAllAgents, listRivals } from '../callers/agent-by-name.ts';
import { askForCaller, type CallerQuestion } from '../callers/ask-for-caller.ts';
import type { Callers } from '../callers/callers.ts';
import { type IntegrationCaller, openDelegate } from '../callers/delegate.ts';
import { describeRest, openChatReply, sendEvent } from './chat-reply.ts';
import { chatRequestSchema, toQuestion } from './chat-request.ts';
import { openChatJobs } from './open-jobs.ts';
import { openPrivateTurns } from './private-turns.ts';

/** The model name of the whole mesh. An agent of this name is reached by its DID. */
const meshModel = 'ampmesh';
/** `ampmesh:vote-5` is the mesh with `vote: 5`. A chat UI can choose a model, but cannot add a field. */
const votePrefix = `${meshModel}:vote-`;
const listedVotes = ['auto', 3];
const readJson = promisify(express.json({ limit: '24mb', type: () => true }));
const statuses = new Map<ErrorName | undefined, number>([
  ['no-right', 403],
  ['nobody-offered', 422],
  ['bad-usage', 400],
  ['no-such-agent', 404],
  ['too-much-open', 429],
]);

type Caller = ReturnType<typeof openCaller>;

export function openOpenAiIntegration(callers: Callers): IntegrationHandler {
  const callerOf = callers.keep('openai', openCaller);
  return async (request, response) => {
    try {
      const caller = await callerOf(response);
      if (request.method === 'POST') return await complete(caller, request, response);
      const agent = await caller.delegate.agent();
      const name = [request.params.name ?? []].flat().join('/');
      if (name === '') {
        return void response.json({
          object: 'list',
          data: [...(await listModels(agent)).map(toModel), ...response.locals.sharedModels],
        });
      }
      await readModel(agent, name);
      response.json(toModel(name));
    } catch (error) {
      sendError(error, response);
    }
  };
}

function openCaller(caller: IntegrationCaller) {
  const delegate = openDelegate(caller, { onMessage: () => undefined, onReceipt: () => undefined });
  const jobs = openChatJobs();
  return {
    delegate,
    jobs,
    privateTurns: openPrivateTurns(caller.store),
    isBusy: jobs.isBusy,
    close: delegate.close,
  };
}

/** Agents that share a name are listed by their DIDs. */
async function listModels(agent: Agent): Promise<string[]> {
  const nameOf = ({ name = '', identityName = name }: AttachedAgent) => identityName;
  const byName = Map.groupBy(await listAllAgents(agent), (attachedAgent) =>
    nameOf(attachedAgent).toLowerCase(),
  );
  const ids = [...byName].flatMap(([key, all]) => {
    const named = listRivals(all);
    return named
      .filter(({ isOnline, capabilities }) => isOnline && capabilities.length > 0)
      .map((attachedAgent) =>
        named.length > 1 || key === meshModel || key === ''
          ? (attachedAgent.identity ?? attachedAgent.did)
          : nameOf(attachedAgent),
      );
  });
  return [meshModel, ...listedVotes.map((vote) => `${votePrefix}${vote}`), ...ids.sort()];
}

/** Returns the options for which a model name stands. */
async function readModel(agent: Agent, name: string): Promise<Pick<CallerQuestion, 'vote' | 'only'>> {
  if (name === meshModel) return {};
  if (name.startsWith(votePrefix)) return { vote: parseVote(name.slice(votePrefix.length)) };
  return { only: [(await findModel(agent, name)).did] };
}

/** The name is no shared model's, or this handler would not get the request. */
function findModel(agent: Agent, name: string) {
  return findAgentByName(agent, name).catch((error: unknown) => {
    const isUnknown = error instanceof AmpError && error.facts.isUnknown === true;
    if (!isUnknown) throw error;
    throw new AmpError(
      'AMP-2201',
      `${error.what} No machine that is online shares such a model either.${suggestAutoModel(name)}`,
      error.facts,
    );
  });
}

function toModel(id: string) {
  return { id, object: 'model', created: 0, owned_by: 'ampmesh' };
}

/** Closing a stream cancels the job, which is how a chat UI's stop button works. */
async function complete(
  { delegate, jobs, privateTurns }: Caller,
  request: Request,
  response: Response,
): Promise<void> {
  const closed = new AbortController();
  response.once('close', () => response.writableEnded || closed.abort());
  await readJson(request, response).catch((error: Error) => {
    throw new AmpError('AMP-1502', `Send JSON of at most 24 MB: ${error.message}.`);
  });
  const { data: chat, error } = chatRequestSchema.safeParse(request.body);
  if (chat === undefined) {
    const { path, message } = error.issues[0]!;
    throw new AmpError('AMP-1502', `${z.core.toDotPath(path)}: ${message}.`);
  }
  const id = makeId();
  const agent = await delegate.agent();
  const chosen = await readModel(agent, chat.model);
  const asked = await toQuestion(agent, chat);
  const conversation = privateTurns.label(asked.query, asked.conversation);
  const question = { ...asked, ...chosen, ...(conversation.length > 0 && { conversation }) };
  closed.signal.throwIfAborted();
  const scheme = request.get('x-forwarded-proto') === 'https' ? 'https' : request.protocol;
  const origin = `${scheme}://${request.get('host')}`;
  const { listeners, end } = openChatReply(response, chat, id, origin);
  const isStream = chat.stream === true;
  const key = hash('sha256', JSON.stringify([question, isStream, request.get('idempotency-key')]));
  const answer = await jobs.attach({ key, isStream, closed: closed.signal, listeners }, async (job) => {
    const made = await askForCaller(delegate, {
      ...job,
      ...privateTurns.watch(asked.query, job),
      id,
      question,
      isAttached: true,
    });
    const turn = made.next?.conversation?.at(-1);
    // The client sends back the whole reply, with the notes after the answer.
    privateTurns.remember(asked.query, turn && { ...turn, text: made.text + describeRest(made, origin) });
    if (made.text !== '') return made;
    throw new AmpError('AMP-1407', `The job ended as "${made.end}". ${made.open.join(' ')}`);
  });
  end(answer);
}

/** The official clients raise an `error` event of a stream as an exception. */
function sendError(thrown: unknown, response: Response): void {
  const message = thrown instanceof Error ? thrown.message : reasonOf(thrown);
  const code = thrown instanceof AmpError ? thrown.code : null;
  const status = statuses.get(errorNameOf(code)) ?? 502;
  const error = { message, type: status < 500 ? 'invalid_request_error' : 'server_error', param: null, code };
  if (response.headersSent) {
    sendEvent(response, { error });
    response.end();
    return;
  }
  // OpenAI's clients obey this header. The retries of other clients get the same error, without a new job.
  response
    .status(status)
    .set('x-should-retry', String(status === 429))
    .json({ error });
}
