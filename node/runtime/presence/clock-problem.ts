/** A node tells its agents of a wrong clock, so that their errors can name it. */
import { clockSubscription, describeOffset } from '../../../protocol/machines/clocks.ts';
import type { PeerCore } from '../core/index.ts';
import type { LocalAgent } from './local-agents.ts';

export interface ClockProblem {
  /** Absent once the problem is over. */
  readonly problem?: string | undefined;
  /** What the durable waits of this machine's agents must subtract from its clock. */
  readonly falseStepsMs?: number | undefined;
  /** How far this machine's clock is behind the agreed time, with which the node dates edits. */
  readonly behindMs?: number | undefined;
}

export function findClockProblem(core: PeerCore): ClockProblem {
  const { falseStepsMs, errorMs } = core.clocks;
  return {
    problem: describeClockProblem(core),
    falseStepsMs: falseStepsMs || undefined,
    behindMs: errorMs < 0 ? -errorMs : undefined,
  };
}

/** Returns a sentence about this machine's clock, or else about a neighbour that its clock cuts off. */
function describeClockProblem({ clocks, transport, nameOfNode }: PeerCore): string | undefined {
  const { errorMs } = clocks;
  if (errorMs !== 0) return `The clock of this machine is ${describeOffset(errorMs)} its neighbours'.`;

  const node = transport.peers().find((peer) => clocks.isTooFarOff(peer));
  if (node === undefined) return undefined;
  const offset = describeOffset(clocks.aheadMsOf(node));
  return `The clock of the machine ${nameOfNode(node) ?? node} is ${offset} this machine's.`;
}

export function sendClockProblem({ link }: LocalAgent, found: ClockProblem): void {
  // A guest learns no names of machines.
  if (link?.access?.limits !== undefined) return;
  link?.send(
    JSON.stringify({ type: 'event', subscription: clockSubscription, event: { kind: 'clock', ...found } }),
  );
}
