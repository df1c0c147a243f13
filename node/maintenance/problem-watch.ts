import { Gauge, type Registry } from 'prom-client';
import type { Clock } from '../../protocol/ports.ts';
import { type Links, type Problem, problemKinds } from '../adapters/peers/index.ts';
import { freeDiskBytes, isDiskFull } from '../local/disk-space.ts';
import { removalNotice } from '../local/removal-mark.ts';
import type { EventLog } from '../runtime/core/index.ts';

const checkEveryMs = 1_000;
/** Low-disk threshold. Heuristic: twice the space that uploads leave free for the node's store. */
const freeBytesMin = 512 * 2 ** 20;
/** A problem ends after this many consecutive checks without it, because each redial hides it briefly. */
const resolvedChecks = 4;

const removed: Problem = {
  kind: 'alone',
  level: 'fault',
  what: removalNotice,
  todo: 'To return, get a new link from "ampmesh invite", and run "ampmesh up LINK". To stop the node, run "ampmesh down".',
};

export interface ProblemWatchComponents {
  readonly clock: Clock;
  readonly links: Links;
  readonly events: Pick<EventLog, 'note'>;
  readonly registry: Registry;
  readonly isRemoved: () => boolean;
}

/** Starts monitoring until the clock stops. Returns a function that lists the current problems. */
export function watchProblems(
  { clock, links, events, registry, isRemoved }: ProblemWatchComponents,
  data: string,
  findMore: () => readonly Problem[] = () => [],
): () => readonly Problem[] {
  const list = () => [
    ...(isRemoved() ? [removed] : links.problems()),
    ...findDiskProblems(data),
    ...findMore(),
  ];
  const gauge = new Gauge({
    name: 'ampmesh_problems',
    help: 'Problems that "ampmesh doctor" would report, by kind and level.',
    labelNames: ['kind', 'level'],
    registers: [registry],
  });
  const reportedProblems = new Map<string, Problem & { unseenChecks: number; wasFault: boolean }>();

  function check(): void {
    const problems = list();
    for (const problem of problems) {
      const { kind, level, ...rest } = problem;
      const key = `${kind} ${problem.peer}`;
      const before = reportedProblems.get(key);
      const isFault = level === 'fault';
      if (before === undefined || (isFault && !before.wasFault)) {
        events.note({ kind: 'problem', problem: kind, isFault, ...rest });
      }
      reportedProblems.set(key, {
        ...problem,
        unseenChecks: 0,
        wasFault: isFault || before?.wasFault === true,
      });
    }
    // While the node is isolated, do not report its other problems as resolved.
    for (const [key, toldProblem] of problems.some(({ kind }) => kind === 'alone') ? [] : reportedProblems) {
      if (toldProblem.unseenChecks++ < resolvedChecks) continue;
      reportedProblems.delete(key);
      events.note({
        kind: 'problem-over',
        problem: toldProblem.kind,
        peer: toldProblem.peer,
        what: toldProblem.what,
      });
    }
    for (const kind of problemKinds) {
      for (const level of ['fault', 'note'] as const) {
        gauge.set(
          { kind, level },
          problems.filter((problem) => problem.kind === kind && problem.level === level).length,
        );
      }
    }
    clock.setTimer(clock.nowMs() + checkEveryMs, check);
  }

  clock.setTimer(clock.nowMs() + checkEveryMs, check);
  return list;
}

function findDiskProblems(data: string): readonly Problem[] {
  const bytes = freeDiskBytes(data) ?? 0;
  const what = isDiskFull(data)
    ? `The disk that holds ${data} is full. The node answers for its sources, but takes no messages and stores no work.`
    : `Only ${Math.round(bytes / 1e6)} MB are free for the data folder; a node stores no work when its disk is full.`;
  return bytes >= freeBytesMin
    ? []
    : [{ kind: 'disk', level: 'fault', what, todo: 'Free some disk space, and see "ampmesh compact".' }];
}
