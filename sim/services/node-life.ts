/** What the code around a simulated node's runtime gets from the simulator. */
import type { MeshPeer } from '../../node/runtime/mesh-peer.ts';
import type { Keys, Store } from '../../protocol/ports.ts';
import type { ServeHttp } from './http-exchange.ts';

/** A node's process, from its start to its end. */
export interface NodeLife {
  readonly index: number;
  /** Names the process to the event loop. Its timers wait while the node is frozen, and end with it. */
  readonly program: number;
  readonly peer: MeshPeer;
  readonly keys: Keys;
  readonly store: Store;
  readonly isOver: boolean;
  /** Sends a request from this process. */
  readonly request: ServeHttp;
  /** Runs code in this process, as an event of its own. */
  run(callback: () => void, delayMs?: number): void;
  onProblem(problem: string): void;
}

/** The connections between nodes. */
export interface NodeLinks {
  nowMs(): number;
  canReach(from: NodeLife, to: NodeLife): boolean;
  /** Runs `arrive` in the other process after the link's latency, and after a cut that holds it back. */
  transmit(from: NodeLife, to: NodeLife, arrive: () => void): void;
  /** Calls the listener whenever a connection may have been lost. */
  watch(listener: () => void): void;
}
