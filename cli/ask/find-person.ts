/** Who answers the questions of a job's skills, and whether that person may also approve their calls. */
import type { AskInit } from '../../apps/jobs/job/index.ts';
import { request } from '../../node/local/node-client.ts';
import { findNodes, type NodeChoice } from '../connect/find-nodes.ts';
import { openTerminalQuestions } from '../terminal/ask-in-terminal.ts';

/** Returns `undefined` without a terminal and without `--answer`. */
export async function findPerson(
  flags: NodeChoice & { readonly answer?: readonly string[] },
): Promise<Pick<AskInit, 'onQuestion' | 'mayApprove'> | undefined> {
  const onQuestion = openTerminalQuestions(flags.answer);
  return onQuestion && { onQuestion, mayApprove: await mayApprove(flags) };
}

/** The terminal gives nobody a right that `ampmesh approvals` would refuse. */
async function mayApprove(flags: NodeChoice): Promise<boolean> {
  try {
    const response = await request(findNodes(flags, 'operator')[0]!, '/approvals', {});
    await response.body?.cancel();
    return true;
  } catch {
    return false;
  }
}
