/** The CPU time in which a node answers `graph.get` from its view on disk, against one update. The view is filled directly. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { medianOf } from '../../../analysis/statistics.ts';
import { countVoices, GraphView } from '../../../crdt/graph/index.ts';
import type { EntryChange } from '../../../crdt/index.ts';
import { openViewFolder } from '../../../node/adapters/graph-view/index.ts';
import type { Did, SpaceId } from '../../../protocol/brand.ts';
import { atMost, type BenchReport, cpuSeconds, describeMachine } from '../report.ts';

export interface BeliefsBenchOptions {
  readonly updateCount?: number;
  readonly standingCount?: number;
}

const reporterCount = 3;
const roundCount = 5;

/** Three agents take turns with `set`, and each retracts its earlier report. */
function listUpdate(at: number): EntryChange[] {
  const head = headOf(at % reporterCount, at);
  const endsClaims = { untilMs: at - 1, earlierMs: at - 2 };
  const retractions =
    at > reporterCount ? [{ ...head, key: `x/e/${at - reporterCount}`, value: { at } }] : [];
  return [{ ...head, key: `e/${at}`, value: { ...claimOf(at), endsClaims } }, ...retractions];
}

/** Each agent leaves one `claim`, of one of 50 values. */
function listStanding(at: number): EntryChange[] {
  return [{ ...headOf(at, at), key: `e/${at}`, value: claimOf(at) }];
}

function headOf(agent: number, at: number) {
  return { author: `did:key:z${agent}` as Did, mark: { epoch: 'e', seq: at, at, members: '0' } };
}

function claimOf(at: number) {
  return { type: 'fact', text: 'The load', subject: 'db', predicate: 'load', value: at % 50, at };
}

export function runBeliefsBench({
  updateCount = 100_000,
  standingCount = 10_000,
}: BeliefsBenchOptions): BenchReport {
  const [oneMs, updatedMs] = measureGets(listUpdate, [1, updateCount], 500) as [number, number];
  const counts = [standingCount / 100, standingCount / 10, standingCount];
  const standingMs = measureGets(listStanding, counts, 5);

  const figures = {
    'getMs after 1 update': oneMs,
    [`getMs after ${updateCount} updates`]: updatedMs,
    ...Object.fromEntries(
      counts.map((count, at) => [`getMs with ${count} standing claims`, standingMs[at]!]),
    ),
  };
  const goals = [atMost(`graph.get after ${updateCount} updates, ms`, updatedMs, 1)];
  return { bench: 'beliefs', machine: describeMachine(), figures, goals };
}

/** The median CPU time of one answer, including its JSON, after each of these numbers of writes. */
function measureGets(
  listChanges: (at: number) => EntryChange[],
  counts: readonly number[],
  getCount: number,
) {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-bench-'));
  const views = openViewFolder(folder, console.error);
  try {
    const file = views.open(
      'commons' as SpaceId,
      (body) => body,
      () => true,
    );
    const view = new GraphView({ store: file.graph });
    let written = 0;

    return counts.map((count) => {
      while (written < count) view.apply(listChanges(++written));
      file.commit();
      if (countVoices(view, 'db', 'load')?.value !== count % 50) throw new Error('the belief is wrong');

      const roundsMs = Array.from({ length: roundCount }, () => {
        const before = process.cpuUsage();
        for (let at = 0; at < getCount; at++) JSON.stringify(countVoices(view, 'db', 'load'));
        return (1_000 * cpuSeconds(before)) / getCount;
      });
      return medianOf(roundsMs);
    });
  } finally {
    views.close();
    rmSync(folder, { recursive: true });
  }
}
