/** A program of nested requests, and its value on paper. It imports nothing of the mesh. */

export const nestings = [
  'call',
  'mail',
  'stream',
  'keyed',
  'team',
  'vote',
  'bft',
  'cast',
  'cancel',
  'fail',
  'par',
] as const;
export const effects = ['claim', 'trace', 'publish'] as const;

/** An agent's machine, or those of its replicas. */
export type Placement = number | readonly number[];

export interface Step {
  readonly op:
    | (typeof nestings)[number]
    | (typeof effects)[number]
    | 'seq'
    | 'nop'
    | 'throw'
    | 'work'
    | 'llm'
    | 'who'
    | 'ask'
    | 'show'
    | 'wait'
    | 'queue'
    | 'lock';
  readonly of?: readonly Step[];
  readonly ms?: number;
  /** The items of a stream, or the LLM calls of `llm`. */
  readonly count?: number;
  /** `read` is idempotent, and `keep` has state. */
  readonly skill?: 'act' | 'read' | 'keep';
  /** The agent that a call names. */
  readonly to?: number | undefined;
  readonly key?: number | undefined;
  /** In LLM calls. */
  readonly budget?: number | undefined;
  readonly bidMs?: number | undefined;
  /** The check of a coalition refuses each part so often. It first asks an LLM, if it has `ms`. */
  readonly check?: { readonly refusalCount: number; readonly ms: number | undefined };
  readonly voters?: readonly number[];
  /** The voter or listener that runs the inner step. */
  readonly by?: number;
  readonly dissenter?: number;
  readonly isTimeout?: boolean;
}

export interface DrawnAgent {
  readonly concurrency: number;
  readonly nodes: Placement;
  /** Such an agent bids by mail. */
  readonly hasOnMessage: boolean;
  /** The LLM calls of each replica. */
  readonly budget: number | undefined;
  /** It writes no `concurrency`. */
  readonly hasDefaultLimit?: boolean;
  /** The agent ties each queued job to its request, with `work.scope` or Python's `task.scope()`. */
  readonly isScoped?: boolean;
  readonly isThin?: boolean;
}

export interface Job {
  readonly atMs: number;
  readonly body: Step;
  /** One of the plan's `callers`. @default the test's user, whose process no fault ends */
  readonly by?: number | undefined;
}

export interface Program {
  /** With `tight`, each agent has one slot. An LLM takes seconds with `unhurried`, and up to 35 s with `slow`. */
  readonly profile: 'usual' | 'tight' | 'unhurried' | 'slow';
  readonly agents: readonly DrawnAgent[];
  readonly jobs: readonly Job[];
  /** Each job has a user and a listener of its own. */
  readonly hasRequests?: boolean;
}

export const agentCount = 4;

/** The sequential evaluation. A step whose end depends on a race has a fixed value. */
export function evaluate({ op, of, budget }: Step): string {
  const isRace = op === 'cancel' || op === 'fail' || budget !== undefined;
  return of === undefined || isRace ? op : `${op}(${of.map(evaluate)})`;
}
