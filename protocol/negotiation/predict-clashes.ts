/** Predicts resource conflicts from announced intentions, which are leases in the knowledge graph. Stateless. */
import type { Did } from '../brand.ts';
import { compareText } from '../bytes.ts';

export interface PlannedUse {
  readonly id: string;
  readonly agent: Did;
  readonly resource: string;
  /** Reads are shared, and a write is exclusive. */
  readonly mode: 'read' | 'write';
  readonly fromMs: number;
  readonly untilMs: number;
  /** When the announcement expires. */
  readonly leaseUntilMs: number;
}

export interface Clash {
  readonly resource: string;
  readonly first: PlannedUse;
  readonly second: PlannedUse;
  readonly fromMs: number;
  readonly untilMs: number;
}

/** Maximum number of conflicts reported per call. A heuristic value. */
export const clashesMax = 1_024;

/** Pairs of live intentions of different agents that overlap and exclude each other, soonest first. */
export function predictClashes(intentions: readonly PlannedUse[], nowMs: number): readonly Clash[] {
  const live = intentions.filter((intention) => intention.leaseUntilMs > nowMs && intention.untilMs > nowMs);
  live.sort((a, b) => compareText(a.resource, b.resource) || a.fromMs - b.fromMs || compareText(a.id, b.id));
  const clashes: Clash[] = [];
  for (let i = 0; i < live.length; i++) {
    const first = live[i]!;
    for (let j = i + 1; j < live.length && clashes.length < clashesMax; j++) {
      const second = live[j]!;
      if (second.resource !== first.resource || second.fromMs >= first.untilMs) break;
      if (second.agent === first.agent || (first.mode === 'read' && second.mode === 'read')) continue;
      const untilMs = Math.min(first.untilMs, second.untilMs);
      clashes.push({
        resource: first.resource,
        first,
        second,
        fromMs: Math.max(second.fromMs, nowMs),
        untilMs,
      });
    }
  }
  return clashes.sort((a, b) => a.fromMs - b.fromMs || compareText(a.first.id, b.first.id));
}
