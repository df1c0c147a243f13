import type { RelayedCall } from '../call-relay.ts';

/** An agent's request on its way to the partitions. Its message always has a ticket. */
export interface RoutedCall extends RelayedCall {
  readonly sinceMs: number;
  /** Set when the agent has disconnected. */
  isGone?: boolean;
}
