/** A node's verdict on another node, and the event that brings it to agents. */
import type { Did, NodeId } from '../brand.ts';

/**
 * If a machine is `suspect`, its work may be moved to another agent. An answer that only this machine has is still worth
 * waiting for, at least until it is `lost`.
 */
export type LivenessVerdict = 'alive' | 'suspect' | 'lost';

/** The silence after which a node is lost. It outlasts a restart, and a stall that keeps the connections open. */
export const lostAfterMs = 20_000;

/** The state of one agent and its machine, as the watcher's own node sees it. */
export interface LivenessEvent {
  readonly kind: 'liveness';
  readonly agent: Did;
  readonly verdict: LivenessVerdict;
  /** Whether the list of agents shows the agent as online. A suspicion does not change this value. */
  readonly isOnline: boolean;
  /** For how long a machine that is not alive has been silent. */
  readonly silentMs: number;
  /** Absent if the agent is unknown. */
  readonly node?: NodeId | undefined;
  /** The node's name. */
  readonly machine?: string | undefined;
  /** This value changes when the agent attaches again. */
  readonly attachment?: string | undefined;
}

/** A clause about an agent, for error messages. */
export function describeSilence({ machine }: Pick<LivenessEvent, 'machine'>): string {
  return `its machine ${machine === undefined ? '' : `${machine} `}is offline or does not answer`;
}
