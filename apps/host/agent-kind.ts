/**
 * The interface that `ampmesh agent run` needs from a kind of agent. Keys, folders, joining and stopping are handled in
 * common.
 */

import type { Command } from 'commander';
import type { Agent, AgentStore, CapabilityAnnouncement } from '../../client/connection/index.ts';
import type { NodeAccess } from '../../node/internal.ts';
import type { ErrorName } from '../../protocol/errors.ts';

export interface AgentKind {
  /** Errors from the node after which the agent is useless, so that the command fails. */
  readonly fatalErrors?: readonly ErrorName[];
  /** Agents are named `<name>-<number>`, unless `--name` overrides it. */
  readonly name: string;
  readonly capabilities: readonly CapabilityAnnouncement[];
  /** The minimum similarity at which a broadcast reaches the agent. @default the node's threshold */
  readonly threshold?: number;
  /**
   * Returns the suitable nodes, the best first. All agents of this kind join the first. @default all nodes, round-robin
   */
  place?(nodes: readonly NodeAccess[]): Promise<readonly NodeAccess[]>;
  /**
   * Starts serving with a joined agent, and returns a function that stops it. Add listeners synchronously, because
   * stored messages arrive next.
   */
  serve(seat: AgentSeat): () => void | Promise<void>;
  /** Release what all agents of the kind share, after the last has stopped. */
  close?(): void | Promise<void>;
}

/** One joined agent with its private resources. */
export interface AgentSeat {
  readonly agent: Agent;
  /** The agent's persistent store. */
  readonly store: AgentStore;
  /** `$AMPMESH_HOME/agents/<name>-<number>`; no other process uses it meanwhile. */
  readonly folder: string;
  /** Logs one line of activity. */
  note(line: string): void;
  /** Logs a warning for the agent's author, even with `--json`. */
  warn(line: string): void;
  /**
   * Registers a graceful shutdown: `drain` starts no more work, and resolves when the running work is reported. The
   * remaining calls are drained after it, unless it resolves with `abandoned`.
   */
  onDrain(drain: () => Promise<unknown>): void;
  /** Registers a function that deletes records from before a time. It is called hourly, if the agent has a retention period. */
  onExpiry?(expire: (beforeMs: number) => void | Promise<void>): void;
  /** Shows a progress bar, which disappears when `done` reaches `total`. */
  progress?(task: string, done: number, total: number): void;
  /** Changes what `ampmesh status` shows. A `problem` or `notice` lasts until it is reported as `undefined`. */
  readonly onHealth?:
    | ((health: { summary?: string; problem?: string | undefined; notice?: string | undefined }) => void)
    | undefined;
}

/** A kind of agent that is selected by flags instead of a file. */
export interface AgentWay {
  /** Add its flags and examples to `ampmesh agent run`. */
  addFlags(run: Command): void;
  /**
   * Returns the kind of agent that the flags select, or `undefined` if they select another.
   * @param command the words after `--`
   */
  open(flags: Readonly<Record<string, unknown>>, command: readonly string[]): Promise<AgentKind | undefined>;
}
