/** What happened in one run of a drawn program. */
import type { Self, SkillWork, Usage } from 'ampmesh/client';
import type { Fault, Plan } from '../plans/plan.ts';
import type { DrawnAgent, Program, Step } from '../plans/program.ts';
import { listDisruptions } from '../plans/severity.ts';

/** One run of a handler, or of a job of the test's user. */
export interface Frame {
  readonly id: string;
  readonly kind: 'job' | 'act' | 'read' | 'flow' | 'keep' | 'bid' | 'ballot' | 'offer' | 'check';
  /** Handlers may have one each. Its `signal` is the same for all of one agent. */
  readonly self: Self;
  /** The action that has requested it. */
  readonly cause?: Action | undefined;
  readonly work?: SkillWork | undefined;
  /** Its actions that wait for other agents. */
  readonly waits: Set<Action>;
  /** It has thrown while no other branch waited for a method of `self`, so the library cannot know of those. */
  hasUnseenBranch?: boolean;
}

/** One run of a step. In a durable run, its id is the same in each attempt. */
export interface Action {
  readonly id: string;
  readonly step: Step;
  readonly frame: Frame;
  /** The step around it, or else the cause of its frame. */
  readonly parent: Action | undefined;
  readonly startedAt: number;
  endedAt?: number;
  error?: unknown;
  /** The first action that has failed below it. */
  culprit?: Action | undefined;
  /** Its agent had stopped at its end. */
  wasStopped?: boolean;
  /** Its deadline. */
  limitMs?: number;
  /** How long a vote waits for ballots, if that is less than a short stall. */
  ballotsMs?: number;
  key?: string;
  /** When it last held its agent's resource, or an LLM. */
  idleAt?: number;
  /** The provider's bill for it. */
  calls: number;
  tokens: number;
  /** The bill that it got for the work below it. */
  usage?: Usage;
  /** The job whose user or answer it has got, or `none`. */
  seen?: string;
  shown?: string;
  /** It runs its inner steps where the manual lets them lose their user and listener. */
  mayLoseRequest?: boolean;
}

/** A request for a handler, which travels as its id. */
export interface Order {
  readonly action: Action;
  readonly body: Step | undefined;
  readonly runs: Frame[];
}

export class History {
  readonly plan: Plan;
  readonly program: Program;
  readonly actions: Action[] = [];
  readonly orders = new Map<string, Order>();
  /** For each job that has failed: the first action that has failed below it. */
  readonly culprits: Action[] = [];
  /** The questions and texts that each job's listener has got. They begin with the job that has sent them. */
  readonly heard: { readonly job: string; readonly text: string }[] = [];
  readonly warnings: string[] = [];
  readonly messages = new Set<string>();
  /** The faults apart from upgrades. */
  readonly disruptions: readonly Fault[];
  readonly breach: (rule: string, detail: unknown) => void;
  gapCount = 0;

  constructor(plan: Plan, breach: History['breach']) {
    this.plan = plan;
    this.program = plan.program!;
    this.disruptions = listDisruptions(plan);
    this.breach = breach;
  }

  /** Lets go of all handlers, so that only the library can still hold them. */
  clear(): void {
    this.actions.length = 0;
    this.culprits.length = 0;
    this.orders.clear();
  }
}

/** The action and all that have caused it, the innermost first. */
export const chainOf = (action: Action | undefined): Action[] =>
  action ? [action, ...chainOf(action.parent)] : [];

export const jobOf = (action: Action) => chainOf(action).at(-1)!.frame.id;

/** A job has none. */
export const drawnAgentOf = ({ program }: History, { self }: Frame): DrawnAgent | undefined =>
  program.agents[Number(self.name.slice(1))];

export function pathOf(action: Action): string {
  const steps = chainOf(action).map(({ step }) => step.op);
  return `${steps.reverse().join('>')} ${action.id}`;
}
