/** Asks the person who has made a request whether an LLM may make a call, while the approval also waits at the worker's node. */
import type { ListenerAddress } from '../../protocol/calls/index.ts';
import { type Agent, makeId } from '../connection/index.ts';
import { questionLengthMax } from './listen.ts';
import { askUp } from './questions.ts';

interface PersonAnswer {
  readonly verdict: 'approve' | 'deny';
}

interface ApprovalTerms {
  readonly listener: ListenerAddress;
  /** With the whole input of the call. */
  readonly text: string;
  readonly signal: AbortSignal;
}

/** Resolves with the first answer, and withdraws the other question. Only `askAtNode` can make it fail. */
export async function askApproval(
  agent: Agent,
  { listener, text, signal }: ApprovalTerms,
  askAtNode: (signal: AbortSignal) => Promise<PersonAnswer>,
): Promise<PersonAnswer> {
  // The person must see all of the input.
  if (text.length > questionLengthMax) return askAtNode(signal);

  const answered = new AbortController();
  const open = AbortSignal.any([signal, answered.signal]);
  const atNode = askAtNode(open);
  const question = { id: makeId(), from: agent.name, text, schema: { type: 'boolean' } };
  const atListener = askUp(agent, listener, question, open).then(
    (answer): PersonAnswer => ({ verdict: answer === true ? 'approve' : 'deny' }),
    () => atNode,
  );

  try {
    return await Promise.race([atNode, atListener]);
  } finally {
    answered.abort();
  }
}
