/** Adds a job's usage to that of the coalition or vote whose handler has asked. */
import type { Agent } from '../../../client/connection/index.ts';
import { thinkInHandler } from '../../../client/internal.ts';
import type { JobResult } from '../job/index.ts';

/** @throws AmpError AMP-2102 if the coalition's budget is used up */
export function chargeJob(agent: Agent, run: () => Promise<JobResult>): Promise<JobResult> {
  return thinkInHandler(agent, async (thought) => {
    await thought.admit();
    let result: JobResult | undefined;

    try {
      result = await run();
      thought.spend({ tokens: 0, ...result.spent });
      return result;
    } finally {
      if (result === undefined || !isFullyReported(result)) thought.spend({});
    }
  });
}

function isFullyReported({ joined, end, missing, contributions, spent }: JobResult): boolean {
  // Another requester pays for that job.
  if (joined !== undefined) return true;

  const reporting = new Set(spent?.by.flatMap(({ agent, calls }) => (calls === undefined ? [] : agent)));
  return (
    end === 'complete' && missing === undefined && contributions.every(({ author }) => reporting.has(author))
  );
}
