/**
 * Replies from the node to a local agent. Errors are sent immediately, and receipts after the commit that they confirm.
 */
import type { Checked, Refusal } from '../../../protocol/errors.ts';
import type { Turn } from '../core/index.ts';
import type { AgentLink, LocalAgent } from './local-agents.ts';
import { renderError } from './render-error.ts';

/** `about` is the id of the message, task, request or decision that was refused. */
export function sendError(agent: LocalAgent, refusal: Refusal, about: string | undefined): void {
  agent.link?.send(renderError(refusal, about));
}

/** Answers the request on which the node fails. Without an answer, the agent would take it to each other node. */
export function sendFailure(link: AgentLink | undefined, about: string | undefined): void {
  const refusal = {
    code: 'AMP-1306',
    message: 'The node failed on this request, and stops.',
    path: '',
  } as const;
  const text = renderError(refusal, about);
  if (link?.sendLast === undefined) link?.send(text);
  else link.sendLast(text);
}

/** Sends the agent an error if the operation failed, and nothing otherwise. */
export function reportRefusal(agent: LocalAgent, done: Checked<string>, about: string | undefined): void {
  if (!done.ok) sendError(agent, done.refusal, about);
}

export function sendAccepted(turn: Turn, agent: LocalAgent, id: string): void {
  turn.afterCommit(() => agent.link?.send(JSON.stringify({ type: 'receipt', level: 'accepted', ids: [id] })));
}

/** Sends the agent an event about the decision whose id is `event.decision`. */
export function sendDecisionEvent(agent: LocalAgent, event: Readonly<Record<string, unknown>>): void {
  const subscription = `decision:${String(event.decision)}`;
  agent.link?.send(JSON.stringify({ type: 'event', subscription, event }));
}
