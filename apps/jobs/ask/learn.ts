/** After a job: keeps what its research found, so that related questions start from there. */

import type { Agent } from '../../../client/connection/index.ts';
import { readRequesterIdentity } from '../../../client/internal.ts';
import { isWorkDone } from '../../../protocol/job/verdict.ts';
import { keepFinding } from '../../documents/client/index.ts';
import { composeAnswer } from '../answer/index.ts';
import type { AskInit, JobResult } from '../job/index.ts';

/** Only an answer that cites its sources and passed the check becomes a finding. A failure goes to `onProblem`. */
export async function learnFrom(
  agent: Agent,
  init: Pick<AskInit, 'isPrivate' | 'onProblem'>,
  result: JobResult,
): Promise<void> {
  if (init.isPrivate === true || result.view.team?.outcome?.isVerified !== true) return;
  if (!isWorkDone(composeAnswer(result))) return;
  const isGuest = (await readRequesterIdentity(agent))?.identity.limits !== undefined;
  if (isGuest) return;
  await keepFinding(agent, result.view).catch((problem: unknown) => init.onProblem?.(problem));
}
