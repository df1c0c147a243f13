/** Sends writes to a space through the agent's node, and retries them after a lost connection. */
import { AmpError } from '../../protocol/errors.ts';
import { type Agent, waitFor } from '../connection/index.ts';

/** The node's reply to a write: its position in the log and, for shared values, their current state. */
export interface Written {
  readonly entity: string;
  readonly epoch: string;
  /** The write's sequence number, or -1 if it changed nothing. */
  readonly seq: number;
  readonly values?: readonly unknown[];
}

export type MemoryMessage = { readonly type: string } & Readonly<Record<string, unknown>>;

/** Writes without retrying, for operations that are not idempotent. @throws AmpError the node's error, or AMP-1505. */
export async function writeOnce<Reply = Written>(
  agent: Agent,
  space: string,
  message: MemoryMessage,
): Promise<Reply> {
  const answer = await agent.askNode({ ...message, space });
  return (answer.items as Reply[])[0]!;
}

/** Retries an idempotent write until the node replies. @throws AmpError the node's error. */
export function writeSurely<Reply = Written>(
  agent: Agent,
  space: string,
  message: MemoryMessage,
): Promise<Reply> {
  return untilAnswered(agent, () => writeOnce<Reply>(agent, space, message));
}

/** Repeats an idempotent request until the node replies. @throws AmpError the node's error. */
export async function untilAnswered<Answer>(agent: Agent, ask: () => Promise<Answer>): Promise<Answer> {
  for (;;) {
    try {
      return await ask();
    } catch (error) {
      if (!(error instanceof AmpError) || error.code !== 'AMP-1505') throw error;
      if (!agent.isUp) await waitFor({}, (up, fail) => [agent.on('up', () => up()), agent.on('over', fail)]);
    }
  }
}
