/** Lists and shows workflow runs through the viewer's own agent. The operator sees all runs. */

import {
  describeFlowRun,
  describeFlowState,
  describeListedRun,
  openFlows,
  outputText,
} from '../../apps/workflows/index.ts';
import { reasonOf } from '../../client/connection/index.ts';
import type { Observability } from '../../node/observability/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import type { PageViewer } from './person.ts';

export type ListedRuns = Awaited<ReturnType<typeof listFlowRuns>>;
export type ShownRun = Awaited<ReturnType<typeof showFlowRun>>;

type RunRow = Awaited<ReturnType<typeof describeListedRun>> & { label: string; endedAt: number | undefined };

/** The ended runs of each person's previous list, by id. The page polls, and these need not be read again. */
const endedBefore = new WeakMap<object, ReadonlyMap<string, RunRow>>();

export const flowsOfViewer = async ({ person }: PageViewer) =>
  openFlows(await person!.agent(), { timeoutMs: 10_000 });

export async function listFlowRuns({ peer }: Observability, viewer: PageViewer) {
  // Asking in a mesh that has no keepers would make its nodes choose some.
  if (peer.keeping.made === undefined) return [];
  const flows = await flowsOfViewer(viewer);
  const rows: RunRow[] = [];
  const ended = new Map<string, RunRow>();
  for (const task of (await flows.list()).toReversed()) {
    const { id, label = id, addedAt, endedAt } = task;
    const known = endedBefore.get(viewer.person!)?.get(id);
    try {
      const isCurrent = known !== undefined && known.endedAt === endedAt;
      const row = isCurrent ? known : { ...(await describeListedRun(flows, task)), label, endedAt };
      rows.push(row);
      if (endedAt !== undefined) ended.set(id, row);
    } catch (error) {
      rows.push({ id, label, addedAt, endedAt, flow: label, state: `unreadable: ${reasonOf(error)}` });
    }
  }
  endedBefore.set(viewer.person!, ended);
  return rows;
}

export async function showFlowRun({ peer }: Observability, viewer: PageViewer, id: string) {
  if (peer.keeping.made === undefined) throw new AmpError('AMP-2502', 'This node has no workflow runs.');
  const shown = await (await flowsOfViewer(viewer)).show(id);
  const { task, end, reason, spent, questions, steps } = shown;
  return {
    label: task.label ?? id,
    flow: describeFlowRun(shown),
    state: describeFlowState(shown),
    addedAt: task.addedAt,
    end,
    reason,
    spent,
    questions,
    steps: steps.map(({ input: _input, certificates: _certificates, output, ...step }) => ({
      ...step,
      text: outputText(output ?? ''),
    })),
  };
}
