/** What `ampmesh agent run` needs to know of a kind of agent. Keys, folders, joining and stopping are the same for all. */
import type { Command } from 'commander';
import type { Agent, AgentStore, CapabilityAnnouncement } from '../../client/connection/index.ts';
import type { NodeAccess } from '../../node/local/local-nodes.ts';

export interface AgentKind {
  /** Agents are called `<name>-<number>`, unless `--name` says otherwise. */
  readonly name: string;
  readonly capabilities: readonly CapabilityAnnouncement[];
  /** Least similarity at which a broadcast wakes the agent. @default the node's */
  readonly threshold?: number;
  /** The nodes that fit, the best first: all its agents join that one. @default all nodes, in turn */
  place?(nodes: readonly NodeAccess[]): Promise<readonly NodeAccess[]>;
  /** Put one joined agent to work; the answer stops it. Listen at once: messages that waited for it come next. */
  serve(seat: AgentSeat): () => void | Promise<void>;
  /** Release what all agents of the kind share, after the last has stopped. */
  close?(): void | Promise<void>;
}

/** One joined agent, and what is its own. */
export interface AgentSeat {
  readonly agent: Agent;
  /** Survives a restart. */
  readonly store: AgentStore;
  /** `$AMPMESH_HOME/agents/<name>-<number>`; no other process uses it meanwhile. */
  readonly folder: string;
  /** What the agent does, in a line. */
  note(line: string): void;
  /** What its author should know; shown with `--json` too. */
  warn(line: string): void;
  /** Registers a graceful shutdown: `drain` starts no more work, and resolves when the running work is reported. */
  onDrain(drain: () => Promise<unknown>): void;
  /** Shows a progress bar, which disappears when `done` reaches `total`. */
  progress?(task: string, done: number, total: number): void;
}

/** A kind of agent that flags choose instead of a file. */
export interface AgentWay {
  /** Add its flags and examples to `ampmesh agent run`. */
  addFlags(run: Command): void;
  /**
   * The kind that was asked for, or `undefined` when this way was not chosen.
   * @param command the words after `--`
   */
  open(flags: Readonly<Record<string, unknown>>, command: readonly string[]): Promise<AgentKind | undefined>;
}
