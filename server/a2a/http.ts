/** `/a2a` is the whole mesh as one A2A agent, `/a2a/agents/NAME` one member. Each has a card, JSON-RPC and REST. */
import { createHash } from 'node:crypto';
import { AgentCard } from '@a2a-js/sdk';
import type { Response } from 'express';
import type { IntegrationHandler, IntegrationHost } from '../../node/http/integrations.ts';
import { AmpError, isErrorNamed } from '../../protocol/errors.ts';
import { findAgentByName, listAllAgents } from '../callers/agent-by-name.ts';
import { accessOfCall, type Callers } from '../callers/callers.ts';
import { answerJsonRpc, answerRest } from './bindings.ts';
import { openCallerTasks } from './caller-tasks.ts';
import { writeCard } from './card.ts';
import { createA2aMethods } from './methods.ts';

export function openA2aIntegration(
  callers: Callers,
  { mesh, webhooks: webhookHosts = [] }: IntegrationHost,
): IntegrationHandler {
  const tasksOf = callers.keep('a2a', (caller) => openCallerTasks(caller, webhookHosts));
  return async (request, response) => {
    const gone = new AbortController();
    response.once('close', () => gone.abort());
    const [base = '', named] = /^\/a2a(?:\/agents\/([^/]+))?/i.exec(request.path) ?? [];
    const path = request.path.slice(base.length);
    const isCard = request.method !== 'POST' && path === '/.well-known/agent-card.json';
    const tasks = await tasksOf(response);
    const agent = await tasks.agent();
    const worker =
      named === undefined
        ? undefined
        : await findAgentByName(agent, decodeURIComponent(named)).catch(keepUnknown);
    if (worker instanceof AmpError) {
      return void response.status(404).json({ code: worker.code, error: worker.message });
    }
    // Honour the header of a TLS-terminating proxy. A client that forges it misleads only itself.
    const scheme = request.get('x-forwarded-proto') === 'https' ? 'https' : request.protocol;
    const origin = `${scheme}://${request.get('host')}`;
    const card = writeCard({
      hasPush: webhookHosts.length > 0,
      ...(worker === undefined
        ? {
            name: mesh,
            description: 'A mesh of agents. Say what you want: those who can help team up and answer.',
            url: `${origin}/a2a`,
            agents: isCard ? (await listAllAgents(agent)).filter(({ isOnline }) => isOnline) : [],
          }
        : {
            name: worker.name,
            description: `An agent of the mesh "${mesh}". Tasks wait for it while it is away.`,
            url: `${origin}/a2a/agents/${worker.did}`,
            agents: [worker],
          }),
    });
    if (isCard) return sendCard(card, response);
    const call = { tasks, origin, webhookHosts, worker: worker?.did, signal: gone.signal };
    const methods = createA2aMethods({
      ...call,
      access: accessOfCall(response),
      card: AgentCard.fromJSON(card),
    });
    if (path === '' || path === '/') return answerJsonRpc(methods, request, response);
    request.url = request.url.slice(base.length);
    return answerRest(methods, request, response);
  };
}

function keepUnknown(error: unknown): AmpError {
  if (isErrorNamed(error, 'no-such-agent')) return error;
  throw error;
}

function sendCard(card: object, response: Response): void {
  const text = JSON.stringify(card);
  const etag = `"${createHash('sha256').update(text).digest('base64url')}"`;
  // The card is rebuilt for each request, so only the ETag shows whether it changed.
  response
    .set({ etag, 'last-modified': new Date().toUTCString(), 'cache-control': 'private, max-age=10' })
    .type('json')
    .send(text);
}
