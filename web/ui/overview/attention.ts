/** Everything that needs a person, each with the link to its cause. */

import type { UsageReport } from '../../../protocol/models/usage-report.ts';
import type { Attention, MeshHealth, ShownNow } from '../../../server/web-api/browser/api-types.ts';
import type { ListedRun } from '../../../server/web-api/browser/run-types.ts';
import { agentPlace } from '../agents/agent-list.ts';
import { listBudgets, nearShare } from '../costs/budgets.ts';
import { counted, momentText, shortly } from '../parts/format.ts';
import { findTightest, isOpen, kindNames, runPlace, titleOf } from '../runs/run-parts.ts';
import { listWaitingRuns } from '../runs/waiting-runs.ts';

export interface Notice extends Attention {
  readonly error?: string | undefined;
  /** Names a past event, which the user may dismiss. A later failure has another name. */
  readonly event?: string;
}

export function listWaiting({ approvals, inbox, questions, waitingCount }: ShownNow): Notice[] {
  if (waitingCount === 0) return [];
  const what = `${counted(waitingCount, inbox.length + questions.length === 0 ? 'approval' : 'request')} waiting for you`;
  const todo = shortly(approvals[0]?.question ?? questions[0]?.text ?? inbox[0]?.text ?? '', 200);
  return [{ level: 'warning', what, todo, to: 'inbox' }];
}

export function listUnhealthy({ failing, faults, gaps }: MeshHealth): Notice[] {
  const skills = failing.map(
    ({ agent, skill, failedCount, count, hasRecovered, atMs, machine, error }): Notice => {
      const share = count === 1 ? 'Its only recent call' : `${failedCount} of its last ${count} calls`;
      return {
        level: hasRecovered ? 'warning' : 'fault',
        what: `${agent} ${hasRecovered ? 'has failed' : 'is failing'} at ${skill}`,
        todo: `${share} failed, the latest at ${momentText(atMs)} on ${machine}.${hasRecovered ? ' A call has succeeded since.' : ''}`,
        to: `${agentPlace(agent)}?failed=${encodeURIComponent(skill)}`,
        error,
        event: `${agent} ${skill} ${atMs}`,
      };
    },
  );

  return [
    ...skills,
    ...faults.map(
      ({ node, machine, what, todo }): Notice => ({
        level: 'fault',
        what: `${machine}: ${what}`,
        todo,
        to: `agents?node=${node}`,
      }),
    ),
    ...gaps.map((todo): Notice => ({ level: 'warning', what: 'This list may be incomplete', todo })),
  ];
}

/** A run that failed in the night must still be named in the morning. */
const failedShownMs = 24 * 3_600_000;

export function listTroubledRuns(runs: readonly ListedRun[], now: ShownNow): Notice[] {
  const { nowMs } = now;
  const waiting = listWaitingRuns(runs, now);

  return runs.flatMap((run): Notice | [] => {
    const { id, kind, state, note, endedAt, budget, spent, error } = run;
    const name = `${kindNames[kind]} ${shortly(titleOf(run), 80)}`;
    const to = runPlace(id);

    if (state === 'failed' && !run.isDenied && nowMs - (endedAt ?? nowMs) < failedShownMs) {
      const ended = `Ended at ${momentText(endedAt ?? nowMs)}`;
      const details =
        kind === 'batch'
          ? { todo: `${ended}: ${note}`, error }
          : { todo: ended, error: note.replace(/^failed: /, '') };
      return {
        level: 'fault',
        what: `${name} has ${kind === 'batch' ? 'failures' : 'failed'}`,
        to,
        event: `${id} ${endedAt}`,
        ...details,
      };
    }
    if (state === 'paused') return { level: 'warning', what: `${name} has paused`, todo: note, to, error };
    if (waiting.includes(run)) {
      return { level: 'warning', what: `${name} needs an approval`, todo: note, to };
    }

    const tightest = isOpen(run) ? findTightest(budget, spent) : undefined;
    if (tightest === undefined || tightest.share < nearShare) return [];
    return { level: 'warning', what: `${name} is near the end of its budget`, todo: tightest.text, to };
  });
}

export function listEndingBudgets(report: UsageReport): Notice[] {
  return listBudgets(report)
    .filter(({ share }) => share >= nearShare)
    .map(({ server, person, share, text }) => ({
      level: share >= 1 ? 'fault' : 'warning',
      what: `The ${person ? `budget of ${person}` : 'common budget'} at ${server} is ${share >= 1 ? 'spent' : 'near its end'}`,
      todo: text,
      to: 'costs',
    }));
}
