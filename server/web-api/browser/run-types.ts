/** The types of the web UI's routes for runs. */
import type { InputState, RunShown, RunSummary } from '../../../apps/runs/index.ts';
import type { CallHistory, FlowShown } from '../../../apps/workflows/index.ts';
import type { Spending } from '../../../protocol/budget/spending.ts';

export interface ListedRun extends RunSummary {
  /** For a recent batch: its limits, and its most frequent error. */
  readonly budget?: Spending;
  readonly error?: string | undefined;
  /** Only a person can end its pause. */
  readonly needsOwner?: boolean | undefined;
}

export type BatchDetail = Extract<RunShown, { kind: 'batch' }> & {
  /** What limits the batch now, in the words of `ampmesh run show`. */
  readonly limitText: string | undefined;
  readonly concurrencyMax: number;
};

export interface RunResult {
  readonly output?: unknown;
  /** Why the output of a run that is done cannot be read. */
  readonly outputProblem?: string;
}

/** A person's answer to an approval. */
export interface Decision {
  readonly step: string;
  readonly at: number;
  readonly isApproved: boolean;
  /** The chosen option, or the reason. */
  readonly text: string;
  readonly by: string;
}

export interface CallDetail
  extends RunSummary,
    RunResult,
    Pick<CallHistory, 'steps' | 'warnings' | 'versions' | 'caller' | 'traceId' | 'mayRetry'> {
  readonly kind: 'call';
  /** The ids of the approvals that it waits for. */
  readonly approvals: readonly string[];
  readonly decisions: readonly Decision[];
}

export type WorkflowStep = Pick<
  FlowShown['steps'][number],
  'name' | 'kind' | 'state' | 'by' | 'reason' | 'spent' | 'files'
> & { readonly text: string };

export interface WorkflowDetail extends RunSummary, RunResult, Pick<FlowShown, 'questions'> {
  readonly kind: 'workflow';
  readonly steps: readonly WorkflowStep[];
  readonly decisions: readonly Decision[];
}

export type RunDetail =
  | BatchDetail
  | CallDetail
  | WorkflowDetail
  | (RunSummary & RunResult & { readonly kind: 'job' | 'schedule' });

export interface InputPage {
  /** `input` and `result` are cut to one line. */
  readonly rows: readonly {
    readonly number: number;
    readonly state: InputState;
    readonly input: string;
    readonly result: string;
    readonly ms: number | undefined;
    readonly cost: number | undefined;
  }[];
  readonly hasMore: boolean;
}

export interface RunningRow {
  readonly number: number;
  readonly startedAt: number;
  readonly input: string;
}
