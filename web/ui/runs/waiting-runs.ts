import type { PendingApproval } from '../../../node/runtime/decisions/index.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import type { ShownNow } from '../../../server/web-api/browser/api-types.ts';
import type { ListedRun } from '../../../server/web-api/browser/run-types.ts';
import { pageLink, para, tonedCard } from '../parts/tags.ts';
import { kindNames, runPlace, titleOf } from './run-parts.ts';

/** The id of the durable call or the workflow that asks. */
export function findAskingRun(approval: PendingApproval): string | undefined {
  const id = fieldsOf(approval).call ?? fieldsOf(approval.opinions).flow;
  return typeof id === 'string' ? id : undefined;
}

/** A workflow puts its question only to the node that runs it. */
export function listWaitingRuns(runs: readonly ListedRun[], { approvals }: ShownNow): ListedRun[] {
  const asking = new Set(approvals.map(findAskingRun));
  return runs.filter(({ id, kind, state, needsOwner }) => {
    const awaitsUnlistedApproval = kind === 'workflow' && state === 'approval' && !asking.has(id);
    return needsOwner || awaitsUnlistedApproval;
  });
}

export function WaitingRuns({ runs }: { readonly runs: readonly ListedRun[] }) {
  return runs.map((run) =>
    tonedCard(
      'warning',
      `${kindNames[run.kind]} ${titleOf(run)} waits for you`,
      para('said', run.note),
      pageLink(runPlace(run.id), run.kind === 'batch' ? 'Continue it on its page' : 'Answer on its page'),
    ),
  );
}
