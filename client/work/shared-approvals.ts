/**
 * Shows a worker's permission question in the approval queue of its requester's node too. The worker sends it as a `progress`
 * message, and the requester replies with an `answer`.
 */
import * as z from 'zod';
import { type Agent, type DeliveredOf, makeId, sendOrReport } from '../connection/index.ts';
import { type AskPersonInit, askPerson } from '../decisions/index.ts';

/** A message without a question withdraws the open one. */
const relayedSchema = z.object({
  question: z.string().max(1_000).optional(),
  opinions: z.record(z.string(), z.unknown()).optional(),
  node: z.string().optional(),
});

export interface AwardedTask {
  readonly from: string;
  readonly id: string;
  readonly fencing: number;
}

interface SharedQuestion extends Pick<AskPersonInit, 'question' | 'opinions'> {
  readonly signal: AbortSignal;
  /** Whether an approval at the requester's node counts. A denial always does. */
  readonly isTrusted: boolean;
}

/** For a worker: asks at its own node and at the requester's. Resolves with the first verdict that counts. */
export async function askWithRequester(
  agent: Agent,
  { from: to, id: task, fencing }: AwardedTask,
  { isTrusted, ...init }: SharedQuestion,
): Promise<'approve' | 'deny'> {
  const id = makeId();
  const head = { type: 'progress', to, task, fencing } as const;
  const remote = Promise.withResolvers<'approve' | 'deny'>();
  const answered = new AbortController();
  const stop = agent.on('message', (message) => {
    if (message.type !== 'answer' || message.from !== to || message.parent !== id) return;
    if (message.content === 'deny' || (message.content === 'approve' && isTrusted)) {
      remote.resolve(message.content);
    }
  });
  const question = isTrusted
    ? init.question
    : `${init.question} You can deny this here. Only a person at the worker's node can allow it.`;
  void sendOrReport(agent, {
    ...head,
    id,
    content: { approval: { question, opinions: init.opinions ?? {}, node: agent.node } },
  });
  try {
    const local = askPerson(agent, { ...init, signal: AbortSignal.any([init.signal, answered.signal]) });
    return await Promise.race([local.then(({ verdict }) => verdict), remote.promise]);
  } finally {
    stop();
    answered.abort();
    void sendOrReport(agent, { ...head, content: { approval: {} } });
  }
}

/** For a requester: shows one worker's questions, one at a time. */
export function createApprovalRelay(agent: Agent) {
  let open: AbortController | undefined;
  return {
    receive({ id: parent, from: to, content }: DeliveredOf<'progress'>): void {
      if (typeof content !== 'object' || content.approval === undefined) return;
      open?.abort();
      const { question, opinions = {}, node } = relayedSchema.safeParse(content.approval).data ?? {};
      if (question === undefined || node === agent.node) return;
      open = new AbortController();
      askPerson(agent, { question, opinions, signal: open.signal }).then(
        ({ verdict }) => sendOrReport(agent, { type: 'answer', to, parent, content: verdict }),
        // The question was withdrawn, or this node refused it. The question remains at the worker's node.
        () => undefined,
      );
    },
    stop: () => open?.abort(),
  };
}
