/** The query `experience`: what team history predicts for some agents at a task. */
import type {
  AssessedTask,
  Expectation,
  RoleFinding,
  TeamHistory,
} from '../../../discovery/learning/index.ts';
import type { Did } from '../../../protocol/brand.ts';
import type { BidFacts, Quality, Selection } from '../../../protocol/selection/index.ts';
import type { LocalAgent } from '../presence/index.ts';

export interface ExperienceOptions extends AssessedTask {
  /** The bids of the agents, in their order, if the requester wants a choice among them. */
  readonly bids?: readonly BidFacts[] | undefined;
  readonly vote?: number | 'auto' | undefined;
  /** The task is compared only with this requester's own earlier goals. */
  readonly asker?: LocalAgent;
  /** The task's skills, named as in `[skill:review]` or described. They find the records of all requesters. */
  readonly skills?: readonly string[] | undefined;
}

export interface Experience {
  readonly selection?: Selection;
  /** The known kind of task: its skills, or the requester's most similar goal. */
  readonly kind?: string;
  readonly agents: readonly {
    readonly agent: Did;
    readonly expectation: Expectation;
    readonly quality: Quality;
    readonly rankFactor: number;
    readonly roles: readonly Omit<RoleFinding, 'agent'>[];
  }[];
  /** How much better or worse each known pair performs than its members alone, from −0.2 to 0.2. */
  readonly pairs: readonly { readonly a: Did; readonly b: Did; readonly synergy: number }[];
  readonly form: ReturnType<TeamHistory['bestForm']>;
}
