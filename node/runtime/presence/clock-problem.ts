/** A node tells its agents of a wrong clock, so that their errors can name it. */
import { clockSubscription, describeOffset } from '../../../protocol/machines/clocks.ts';
import type { PeerCore } from '../core/index.ts';
import type { LocalAgent } from './local-agents.ts';

/** Returns a sentence about this machine's clock, or else about a neighbour that its clock cuts off. */
export function describeClockProblem({ clocks, transport, nameOfNode }: PeerCore): string | undefined {
  const { errorMs } = clocks;
  if (errorMs !== 0) return `The clock of this machine is ${describeOffset(errorMs)} its neighbours'.`;

  const node = transport.peers().find((one) => clocks.isTooFarOff(one));
  if (node === undefined) return undefined;
  const offset = describeOffset(clocks.aheadMsOf(node));
  return `The clock of the machine ${nameOfNode(node) ?? node} is ${offset} this machine's.`;
}

/** Without a problem, the event says that the previous one is over. */
export function sendClockProblem({ link }: LocalAgent, problem: string | undefined): void {
  // A guest learns no names of machines.
  if (link?.access?.limits !== undefined) return;
  link?.send(
    JSON.stringify({ type: 'event', subscription: clockSubscription, event: { kind: 'clock', problem } }),
  );
}
