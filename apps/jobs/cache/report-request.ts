/** Tells the autoscaler that proposes specialists, if one runs, whether an open request has found somebody. */
import * as z from 'zod';
import type { Agent, AttachedAgent } from '../../../client/connection/index.ts';
import { isErrorNamed } from '../../../protocol/errors.ts';
import { autoscalerPrefix } from '../../../protocol/own-marks.ts';
import { isPrivateJob } from '../../../protocol/privacy/index.ts';
import { digestText } from '../../documents/client/index.ts';
import type { AskInit, JobResult } from '../job/index.ts';

export const proposerName = `${autoscalerPrefix}proposals`;

/**
 * A report has no text, because any agent can take its receiver's name. The real receiver has heard the
 * broadcast.
 */
export const requestReportSchema = z.object({
  /** Absent for a bad rating, which counts only if its space was reported before. */
  digest: z.string().optional(),
  isMet: z.boolean(),
  space: z.string().optional(),
});

/** The job has just read the list of agents. */
const listAgeMsMax = 500;

export async function tellProposer(
  agent: Agent,
  content: z.infer<typeof requestReportSchema>,
): Promise<void> {
  const { items } = await agent.directory.read('agents', (query) => query('agents'), listAgeMsMax);
  for (const { did, name, isOnline } of items as readonly AttachedAgent[]) {
    if (isOnline && name === proposerName) await agent.send({ type: 'answer', to: did, content });
  }
}

/** Settles like `answered`. */
export async function reportRequest(
  agent: Agent,
  init: AskInit,
  answered: Promise<JobResult>,
): Promise<JobResult> {
  const restriction = init.only ?? init.needs ?? init.vote ?? init.each ?? init.conversation?.[0];
  if (init.isPrivate === true || restriction !== undefined) return answered;

  async function send(isMet: boolean, space?: string): Promise<void> {
    if (!agent.isUp || init.signal?.aborted === true) return;
    await tellProposer(agent, { digest: digestText(init.query), isMet, ...(space && { space }) }).catch(
      (problem: unknown) => init.onProblem?.(problem),
    );
  }

  try {
    const result = await answered;
    if (!isPrivateJob(result.view)) await send(result.contributions.length > 0, result.space);
    return result;
  } catch (error) {
    // Only the error of an open job lists the nearest capabilities.
    if (isErrorNamed(error, 'nobody-offered') && 'nearest' in error.facts) await send(false);
    throw error;
  }
}
