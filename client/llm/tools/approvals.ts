/** Calls that wait for a person. Question and answer are in the journal: after a restart nobody is asked twice. */
import { oneLine } from '../../../protocol/fence.ts';
import { type Agent, makeId } from '../../connection/index.ts';
import { waitUnlessAborted } from '../call-context.ts';
import type { Rows } from '../journal.ts';
import type { ToolUse } from './tool.ts';

interface PersonsWord {
  readonly id: string;
  readonly verdict?: 'approve' | 'deny';
  readonly reason?: string | undefined;
}

export interface ToolApprovals {
  ask(tool: string, input: unknown, use: ToolUse): Promise<PersonsWord>;
  stop(): void;
}

export function openToolApprovals(
  agent: Agent,
  journal: Rows,
  tellAuthor: (line: string) => void,
): ToolApprovals {
  const wordOf = (id: string) => journal.load<PersonsWord>(`approval ${id}`);
  let isStopped = false;
  // An answer that waited for the agent arrives before the work that asked is taken up again.
  const stopListening = agent.on('message', (message) => {
    if (message.type !== 'approve') return;
    const { of: id, verdict, reason } = message;
    const asked = wordOf(id);
    if (asked !== undefined && asked.verdict === undefined)
      journal.save(`approval ${id}`, { id, verdict, reason });
  });

  async function escalate(tool: string, input: unknown, { callContext, key }: ToolUse): Promise<string> {
    const id = makeId();
    journal.save(`approval ${id}`, { id });
    await agent.send({
      type: 'escalate',
      id,
      ext: { work: callContext.id },
      question: `May ${agent.name} call ${tool} with ${oneLine(JSON.stringify(input), 200)}?`,
      opinions: {
        action: tool,
        arguments: input,
        askedBy: callContext.asker,
        for: oneLine(callContext.request, 300),
      },
    });
    journal.save(`${key} approval`, { id, node: agent.node });
    return id;
  }

  /** Work that is taken up again asks anew: no node has its question any more. */
  async function withdraw(id: string, { key }: ToolUse): Promise<void> {
    // An agent that stops ends its work first and its approvals next; it goes on waiting after its restart.
    await Promise.resolve();
    if (isStopped) return;
    journal.save(`${key} approval`, { id, node: '' });
    await agent.send({ type: 'cancel', to: agent.did, task: id });
  }

  /** `undefined` when the agent moved to another node meanwhile: the question stayed behind. */
  async function askHere(tool: string, input: unknown, use: ToolUse): Promise<PersonsWord | undefined> {
    const before = journal.load<{ id: string; node: string }>(`${use.key} approval`);
    if (before !== undefined && wordOf(before.id)?.verdict !== undefined) return wordOf(before.id);
    const id = before?.node === agent.node ? before.id : await escalate(tool, input, use);
    const { node } = agent;
    const { origin } = new URL(agent.blobs.address('').url);
    tellAuthor(
      `${tool} ${oneLine(JSON.stringify(input), 200)} waits for a person: ampmesh approvals approve ${id} --node ${origin}`,
    );
    // Without the id: the asker is not the one to answer.
    use.callContext.onDoing?.(`waits for a person to allow ${tool}: ampmesh approvals --node ${origin}`);
    return waitUnlessAborted<PersonsWord | undefined>(use.callContext.signal, (resolve) => {
      const look = (): void => {
        if (wordOf(id)?.verdict !== undefined) resolve(wordOf(id));
        else if (agent.node !== node) resolve(undefined);
      };
      const endings = [agent.on('message', look), agent.on('up', look)];
      look();
      return () => {
        for (const end of endings) end();
        if (!use.callContext.signal.aborted) return;
        tellAuthor(`${tool} was not called: its work ended before a person answered ${id}`);
        withdraw(id, use).catch((error: unknown) => tellAuthor(`${id} stays listed: ${String(error)}`));
      };
    });
  }

  const ask: ToolApprovals['ask'] = async (tool, input, use) => {
    const word = await askHere(tool, input, use);
    if (word?.verdict === 'deny') use.callContext.onDoing?.(`goes on without ${tool}: a person denied it`);
    return word ?? ask(tool, input, use);
  };
  function stop(): void {
    isStopped = true;
    stopListening();
  }
  return { ask, stop };
}
