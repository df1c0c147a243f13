/** Runs a job in the scope of the handler that has asked. */
import type { Agent } from '../../../client/connection/index.ts';
import { Account, deadlineIn, readWorkScope, signalIn, think } from '../../../client/internal.ts';
import { findExcess } from '../../../protocol/budget/spending.ts';
import { type AskInit, askDeadlineMs, type JobResult } from '../job/index.ts';

/** An attached job ends with that handler's request, and its members ask that handler's account before each LLM call. */
export async function chargeJob(
  agent: Agent,
  { request, isDetached }: { readonly request: AskInit; readonly isDetached: boolean },
  run: (request: AskInit) => Promise<JobResult>,
): Promise<JobResult> {
  const scope = readWorkScope();
  if (scope === undefined) return run(request);

  const signal = signalIn(scope, request.signal);
  const leftMs = Math.max(1, Math.floor(deadlineIn(scope) - Date.now()));
  const hasDeadline = leftMs < (request.deadlineMs ?? askDeadlineMs);
  const own = isDetached ? request : { ...request, signal, ...(hasDeadline && { deadlineMs: leftMs }) };
  const outer = scope.terms?.account;
  if (outer === undefined) return run(own);

  return think(agent, { account: outer, signal }, async (thought) => {
    // No job starts under a budget that is spent.
    await thought.admit();
    thought.withdraw();

    const account = new Account(agent, { outer });
    let result: JobResult | undefined;
    try {
      result = await run(isDetached ? own : { ...own, terms: { ...scope.terms, account: account.address } });
      return result;
    } finally {
      await account.close(signal.aborted ? 'left' : 'closed');
      // Bids, experts and the members of a detached job report only to the job.
      thought.spend({ tokens: 0, ...findExcess(result?.spent ?? {}, account.spent) });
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
