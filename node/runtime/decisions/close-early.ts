/** Ends a vote whose outcome is certain, once each voter without a ballot is late or on a suspect machine. */
import type { Did, NodeId } from '../../../protocol/brand.ts';
import { isOutcomeCertain } from '../../../protocol/decisions/index.ts';
import type { PeerCore } from '../core/index.ts';
import { livenessTickMs, type NodeLiveness } from '../presence/index.ts';
import type { KnownDecision } from './decision-store.ts';

export interface CloseEarlyComponents {
  readonly core: PeerCore;
  readonly liveness: NodeLiveness;
  nodeOf(agent: Did): NodeId | undefined;
  find(decision: string): KnownDecision | undefined;
  close(known: KnownDecision): void;
}

/** A voter is late after this multiple of the slowest ballot's time. The minimum leaves time for a short LLM call. */
const late = { factor: 3, msMin: 4_000 } as const;

/** @param absentWeight the voters who count although they never joined */
export function closeWhenCertain(parts: CloseEarlyComponents, id: string, absentWeight: number): void {
  const { core, liveness } = parts;
  let openMs = 0;
  let slowestMs = 0;
  let castCount = 0;

  function isAwaited(voter: Did): boolean {
    const node = parts.nodeOf(voter);
    if (node !== undefined) liveness.expect(node);
    const isSuspect = node !== undefined && liveness.verdictOf(node) !== 'alive';
    return !isSuspect && openMs < Math.max(late.msMin, late.factor * slowestMs) + core.travelMs(node);
  }

  function check(): void {
    const known = parts.find(id);
    if (known === undefined || known.outcome !== undefined || known.opened.roster !== undefined) return;
    const { decision } = known.opened;
    if (core.clock.nowMs() >= decision.closesAt) return;

    openMs += livenessTickMs;
    if (known.ballots.size > castCount) slowestMs = openMs;
    castCount = known.ballots.size;

    const awaited = decision.voters.filter(
      ({ did }) => !known.ballots.has(did as Did) && isAwaited(did as Did),
    );
    // Two ballots of one voter void each other.
    const valid = [...known.ballots.values()].filter(({ length }) => length === 1).flat();
    if (awaited.length === 0 && isOutcomeCertain(decision, valid, absentWeight)) parts.close(known);
    else checkLater();
  }

  function checkLater(): void {
    const dueAtMs = core.clock.nowMs() + livenessTickMs;
    core.timers.apply('close-early', { type: 'set-timer', timer: id, dueAtMs }, check);
  }

  checkLater();
}
