/** Fire-and-forget sending that reports failures as `error` events. */
import { AmpError } from '../../protocol/errors.ts';
import type { Agent, Saying } from './agent-types.ts';

/**
 * Sends a message and reports a failure to the agent's `error` listeners (AMP-1408 with `task`, `type`, `to` and
 * `reason`). Returns false on failure and never throws.
 */
export async function sendOrReport(agent: Pick<Agent, 'send' | 'report'>, saying: Saying): Promise<boolean> {
  try {
    await agent.send(saying);
    return true;
  } catch (error) {
    const { type, to } = saying;
    const task = 'task' in saying ? saying.task : undefined;
    const reason = error instanceof Error ? error.message : String(error);
    const what = `The ${type} about task ${task ?? '(none)'} could not be sent: ${reason}.`;
    agent.report(new AmpError('AMP-1408', what, { task, type, to, reason }, error));
    return false;
  }
}
