/** All that one run does, as JSON. A stored plan keeps its meaning when the generator changes. */
import type { Placement, Program } from './program.ts';

export interface Plan {
  /** It decides the network's delays, and all ids. */
  readonly seed: number;
  readonly nodes: number;
  /** The machines of the agents `caller0` and `caller1`. They start work, and probe the healed mesh. */
  readonly callers: readonly [number, number];
  /** The clocks that are wrong from the start. */
  readonly clocks: readonly { readonly node: number; readonly aheadMs: number }[];
  readonly faults: readonly Fault[];
  /** A shared model. Without one, a script answers the LLM calls. */
  readonly model?: { readonly node: number; readonly isHosted: boolean } | undefined;
  /** It also checks that the memory is freed, which costs a garbage collection. */
  readonly checksMemory?: boolean | undefined;

  readonly program?: Program | undefined;
  readonly batch?: BatchPlan | undefined;
  readonly workflow?: WorkflowPlan | undefined;
  readonly durableRuns?: DurableRunsPlan | undefined;
  readonly tasks?: TasksPlan | undefined;
  readonly writes?: readonly GraphWrite[] | undefined;
  readonly longCall?: LongCallPlan | undefined;
}

export const workloadNames = [
  'program',
  'batch',
  'workflow',
  'durableRuns',
  'tasks',
  'writes',
  'longCall',
] as const;

/** `kill` and `stop` end only the node. `blackout` crashes all machines, and `killAll` kills all nodes. */
export const machineFaults = [
  'crash',
  'kill',
  'stop',
  'freeze',
  'disk',
  'clock',
  'blackout',
  'killAll',
] as const;
/** A node also restarts when its clock is set back. */
export const restartFaults = ['crash', 'kill', 'stop', 'blackout', 'killAll', 'clock'] as const;
/** Each isolates one node. */
export const linkFaults = ['cut', 'oneWay', 'split'] as const;
export const deploymentFaults = ['upgrade', 'replicaCrash'] as const;
export const modelFaults = ['modelOutage', 'modelRate', 'modelRestart', 'modelCredit'] as const;

export type FaultKind = (
  | typeof machineFaults
  | typeof linkFaults
  | typeof deploymentFaults
  | typeof modelFaults
)[number];

export interface Fault {
  readonly kind: FaultKind;
  readonly atMs: number;
  readonly forMs: number;
  readonly node: number;
  /** It hits the node that runs the batch or the workflow, and `node` only if there is none. */
  readonly aimsAtRunner?: boolean | undefined;
  /** The deployment that it hits. */
  readonly agent?: string | undefined;
  /** The time of a disk's commit, or the error of a clock. */
  readonly amountMs?: number | undefined;
}

export interface BatchPlan {
  readonly nodes: Placement;
  readonly atMs: number;
  /** `pay` has effects, `read` is idempotent, and `count` has a state. */
  readonly skill: 'pay' | 'read' | 'count';
  readonly inputs: readonly PlannedInput[];
  readonly concurrency: number;
  readonly budget?: { readonly calls: number; readonly tokens: number } | undefined;
  readonly timeoutMs?: number | undefined;
  /** What its owner does while it runs. */
  readonly operations: readonly {
    readonly afterMs: number;
    readonly kind: 'retry' | 'resize' | 'raiseCalls' | 'raiseTokens' | 'cancel' | 'follow';
  }[];
}

export interface PlannedInput {
  /** Beside its first LLM call, it can make another, or call an agent that does. */
  readonly second?: 'llm' | 'call' | undefined;
  /** The time that it takes after its effect. */
  readonly restMs: number;
  /** It throws before its effect, until the owner repairs it. */
  readonly isBroken?: boolean | undefined;
  /** Its output is too long for a frame, and for a record. */
  readonly isLarge?: boolean | undefined;
}

export interface WorkflowPlan {
  readonly nodes: Placement;
  readonly atMs: number;
  /** An `ask` step has an effect and an undo, and a `call` step is read-only. */
  readonly steps: readonly {
    readonly kind: 'ask' | 'call';
    readonly after: readonly number[];
    readonly llmCalls: number;
    readonly ms: number;
  }[];
  readonly failingStep?: number | undefined;
  readonly budgetTokens?: number | undefined;
  readonly cancelAfterMs?: number | undefined;
}

export interface DurableRunsPlan {
  readonly nodes: Placement;
  readonly calls: readonly DurableCall[];
}

export interface DurableCall {
  readonly atMs: number;
  readonly key: string;
  readonly how: 'call' | 'submit' | 'live' | 'read';
  readonly ms: number;
  readonly hasUndo?: boolean | undefined;
  readonly throws?: boolean | undefined;
  readonly timeoutMs?: number | undefined;
}

export interface TasksPlan {
  readonly nodes: Placement;
  /** They are added one after the other. */
  readonly tasks: readonly {
    readonly afterMs: number;
    readonly ms: number;
    readonly key?: string | undefined;
    readonly failsOnce?: boolean | undefined;
  }[];
}

/** A claim, or with `subject` a new value. */
export interface GraphWrite {
  readonly atMs: number;
  readonly by: number;
  readonly subject?: string | undefined;
}

/** `caller0` makes a call that outlasts the faults. */
export interface LongCallPlan {
  readonly node: number;
  readonly ms: number;
}

export const isOneOf = (kinds: readonly FaultKind[], { kind }: Pick<Fault, 'kind'>) => kinds.includes(kind);

/** The agents that do the work, by their names. */
export function listWorkers({
  program,
  batch,
  workflow,
  durableRuns,
  tasks,
}: Partial<Plan>): Map<string, Placement> {
  const stored = Object.entries({ clerk: batch, agency: workflow, bank: durableRuns, mailer: tasks });
  return new Map([
    ...(program?.agents ?? []).map(({ nodes }, at) => [`w${at}`, nodes] as const),
    ...stored.flatMap(([name, workload]) => (workload ? [[name, workload.nodes] as const] : [])),
  ]);
}
