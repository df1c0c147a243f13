/** The interface between the simulator and the team program. Data crosses it as JSON, because they are separate realms. */
import type { AgentFile, ModelChoice } from '../../apps/llm/agent-file/agent-fields.ts';

export interface TeamPlan {
  /** The agent files, by path. */
  readonly files: Readonly<Record<string, AgentFile>>;
  readonly members: readonly {
    readonly name: string;
    readonly path: string;
    readonly facts: string;
    /** Its capabilities. */
    readonly can: readonly string[];
    readonly models: readonly ModelChoice[];
    readonly failover: boolean;
  }[];
  readonly cases: readonly {
    readonly ask: string;
    readonly vote: number | 'auto' | undefined;
    /** Whether the graph's shared answers are read and written. */
    readonly isShared: boolean;
    readonly facts: readonly string[];
    readonly attach: readonly { readonly name: string; readonly text: string }[];
  }[];
  readonly options: {
    readonly deadlineMs?: number;
    readonly firstOfferMs?: number;
    readonly offerWindowMs?: number;
  };
  readonly pauseMs: number;
}

export interface TeamBridge {
  /** A {@link TeamPlan}. */
  readonly plan: string;
  similarity(left: string, right: string): number;
  /** Calls the member's model with this index. */
  callModel(member: number, model: number, request: string, signal: AbortSignal): Promise<string>;
  /** Calls one of the member's tools. Without a name, it lists them. */
  callTool(member: number, name?: string, input?: string): Promise<string>;
  /** Marks the start of the next question. */
  begin(): void;
  /** Reports that this member's bid reached the requester. */
  bid(name: string): void;
  /** Returns the user's rating, or `undefined` if the user gives none. `end` is `cached` for a reused answer. */
  finish(answer: string, end: string): number | undefined;
  /** Reports a problem of an agent. */
  warn(problem: string): void;
}
