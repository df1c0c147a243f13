/**
 * Waits for a person to answer an `escalate` message. Workflow steps, tool calls and `askPerson` all use this.
 *
 * Any agent can send an `approve` message. It counts only when its sender is the operator agent of the node that
 * queued the question. A node grants that name to operator tokens alone.
 */
import type { Did } from '../../protocol/brand.ts';
import { type Approver, approverMark } from '../../protocol/decisions/index.ts';
import { type Agent, makeId } from '../connection/index.ts';

/** A person's answer to a question. */
export interface PersonAnswer {
  readonly verdict: 'approve' | 'deny';
  readonly option?: string;
  readonly reason?: string;
  /** Set at least if the question names its approvers. */
  readonly approver?: Approver;
}

/** An `approve` message, reduced to its sender and its answer. */
export interface ApprovalReply extends PersonAnswer {
  /** The id of the question. */
  readonly id: string;
  readonly from: Did;
  /** The name under which the person has answered. */
  readonly by?: string;
}

/** A question in the approval queue of one node. */
export interface QueuedQuestion {
  readonly id: string;
  readonly node: string;
}

/** Unverified replies by question id. A durable store keeps a reply that arrives just before a crash. */
export interface ReplyStore {
  /** Returns `undefined` for a question that this agent did not ask. */
  get(id: string): readonly ApprovalReply[] | undefined;
  set(id: string, replies: readonly ApprovalReply[]): void;
}

export interface ApprovalWait {
  /** A question that was queued before a restart. It is not asked again while the agent is at the same node. */
  readonly queued?: QueuedQuestion | undefined;
  /** Sends the `escalate` message with this id. Called again whenever the agent moves to another node. */
  ask(id: string): Promise<unknown>;
  readonly signal: AbortSignal;
}

export interface Approvals {
  /** Resolves with the first authentic reply. Rejects when the signal aborts or the agent closes. */
  wait(init: ApprovalWait): Promise<ApprovalReply>;
  stop(): void;
}

/** Bounds the store against forged replies. A waiting caller removes each one as soon as it is checked. */
const unverifiedRepliesMax = 256;

/** Starts to collect replies. Call it before the agent processes its stored messages. */
export function openApprovals(agent: Agent, store: ReplyStore = new Map()): Approvals {
  const stop = agent.on('message', (message) => {
    if (message.type !== 'approve') return;
    const { of: id, verdict, option, reason } = message;
    const replies = store.get(id);
    if (replies === undefined || replies.length >= unverifiedRepliesMax) return;
    const approver = message.ext?.[approverMark] as Approver | undefined;
    const details = { ...(option !== undefined && { option }), ...(reason !== undefined && { reason }) };
    const by = typeof message.ext?.by === 'string' && { by: message.ext.by };
    store.set(id, [
      ...replies,
      { id, from: message.from as Did, verdict, ...details, ...by, ...(approver && { approver }) },
    ]);
  });

  async function findAuthenticReply(
    questions: readonly QueuedQuestion[],
  ): Promise<ApprovalReply | undefined> {
    for (const { id, node } of questions) {
      for (let reply = store.get(id)?.[0]; reply !== undefined; reply = store.get(id)?.[0]) {
        if (await isOperatorOf(agent, reply.from, node)) return reply;
        store.set(id, store.get(id)?.slice(1) ?? []);
      }
    }
    return undefined;
  }

  async function wait({ queued, ask, signal }: ApprovalWait): Promise<ApprovalReply> {
    const questions = queued === undefined ? [] : [queued];
    let changed = Promise.withResolvers<unknown>();
    let closedBy: Error | undefined;
    const wake = () => changed.resolve(undefined);
    const subscriptions = [
      agent.on('message', ({ type }) => type === 'approve' && wake()),
      agent.on('up', wake),
      agent.on('over', (error) => {
        closedBy = error;
        wake();
      }),
    ];
    signal.addEventListener('abort', wake);
    try {
      for (; ; changed = Promise.withResolvers()) {
        signal.throwIfAborted();
        if (closedBy !== undefined) throw closedBy;
        const reply = await findAuthenticReply(questions).catch((error: unknown) => {
          // The check is repeated after the agent has reconnected.
          if (agent.isUp) throw error;
        });
        signal.throwIfAborted();
        if (reply) return reply;
        if (questions.at(-1)?.node !== agent.node) {
          const question = { id: makeId(), node: agent.node };
          questions.push(question);
          store.set(question.id, []);
          await ask(question.id);
        }
        await changed.promise;
      }
    } finally {
      signal.removeEventListener('abort', wake);
      for (const unsubscribe of subscriptions) unsubscribe();
    }
  }

  return { wait, stop };
}

/** Returns whether `sender` is the operator agent of `node`, through which its operators answer approval requests. */
export async function isOperatorOf(agent: Agent, sender: Did, node: string): Promise<boolean> {
  const listed = await agent.listAgents([sender]);
  return listed.some(
    (attachedAgent) =>
      attachedAgent.did === sender && attachedAgent.name === 'operator' && attachedAgent.node === node,
  );
}
