/** Approvals for tool calls. Questions and answers are journaled, so a restart does not ask a person twice. */

import type { Agent } from '../../../../client/connection/index.ts';
import { type ApprovalReply, openApprovals, type QueuedQuestion } from '../../../../client/internal.ts';
import { oneLine } from '../../../../protocol/models/fence.ts';
import type { Rows } from '../journal.ts';
import type { ToolUse } from './tool.ts';

/** The journal row of one question. `verdict` is set once a reply has been verified. */
interface ApprovalRow {
  readonly id: string;
  readonly verdict?: 'approve' | 'deny';
  readonly reason?: string | undefined;
  readonly replies?: readonly ApprovalReply[];
}

export interface ToolApprovals {
  ask(tool: string, input: unknown, use: ToolUse): Promise<ApprovalRow>;
  stop(): void;
}

export function openToolApprovals(agent: Agent, journal: Rows, log: (line: string) => void): ToolApprovals {
  const loadRow = (id: string) => journal.load<ApprovalRow>(`approval ${id}`);
  let isStopped = false;
  const approvals = openApprovals(agent, {
    get(id) {
      const row = loadRow(id);
      return row === undefined || row.verdict !== undefined ? undefined : (row.replies ?? []);
    },
    set: (id, replies) => journal.save(`approval ${id}`, { id, replies }),
  });

  async function ask(tool: string, input: unknown, { callContext, key }: ToolUse): Promise<ApprovalRow> {
    const questionKey = `${key} approval`;
    const queued = journal.load<QueuedQuestion>(questionKey);
    const earlier = queued && loadRow(queued.id);
    if (earlier?.verdict !== undefined) return earlier;
    const call = oneLine(JSON.stringify(input), 200);

    function announce(id: string): void {
      const { origin } = new URL(agent.blobs.address('').url);
      log(`${tool} ${call} waits for a person: ampmesh approvals approve ${id} --node ${origin}`);
      // The requester must not answer the question, so this message omits its id.
      callContext.onDoing?.(`waits for a person to allow ${tool}: ampmesh approvals --node ${origin}`);
    }

    async function escalate(id: string): Promise<void> {
      await agent.send({
        type: 'escalate',
        id,
        ext: { work: callContext.id },
        question: `May ${agent.name} call ${tool} with ${call}${callContext.caller ? ` for ${callContext.caller}` : ''}?`,
        opinions: {
          action: tool,
          arguments: input,
          askedBy: callContext.asker,
          for: oneLine(callContext.request, 300),
        },
      });
      journal.save(questionKey, { id, node: agent.node });
      announce(id);
    }

    function withdraw(): void {
      const id = journal.load<QueuedQuestion>(questionKey)?.id;
      if (id === undefined) return;
      log(`${tool} was not called: its work ended before a person answered ${id}`);
      // An agent that is shutting down keeps its question and waits again after the restart.
      if (isStopped) return;
      journal.save(questionKey, { id, node: '' });
      agent
        .send({ type: 'cancel', to: agent.did, task: id })
        .catch((error: unknown) => log(`${id} stays listed: ${String(error)}`));
    }

    if (queued?.node === agent.node) announce(queued.id);
    try {
      const { id, verdict, reason } = await approvals.wait({
        queued,
        ask: escalate,
        signal: callContext.signal,
      });
      journal.save(`approval ${id}`, { id, verdict, reason });
      journal.save(questionKey, { id, node: agent.node });
      if (verdict === 'deny') callContext.onDoing?.(`continues without ${tool}: a person denied it`);
      return { id, verdict, reason };
    } catch (error) {
      if (callContext.signal.aborted) withdraw();
      throw error;
    }
  }

  function stop(): void {
    isStopped = true;
    approvals.stop();
  }
  return { ask, stop };
}
