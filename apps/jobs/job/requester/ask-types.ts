/** The options and result of `ask`. */

import type { MissingAgent } from '../../../../client/connection/index.ts';
import type { RunEvent, UserQuestion } from '../../../../client/internal.ts';
import type { Space } from '../../../../client/space/index.ts';
import type { Did } from '../../../../protocol/brand.ts';
import type { Spending } from '../../../../protocol/budget/spending.ts';
import type { RequestTerms } from '../../../../protocol/calls/index.ts';
import type { AskOptions } from '../../../../protocol/job/ask-options.ts';
import type { JobEnd, Unmet } from '../../../../protocol/job/job-over.ts';
import type { Contribution, JobView } from '../../../../protocol/job/job-view.ts';
import type { ItemKind, SavedReply, Turn } from '../../../../protocol/job/messages.ts';
import type { JobOffer } from '../../../../protocol/job/offer.ts';
import type { ContextScore } from '../../../../protocol/job/roles.ts';
import type { FileReference } from '../../../../protocol/messages.ts';
import type { ResourceNeeds } from '../../../../protocol/own-marks.ts';
import type { Label } from '../../../../protocol/privacy/index.ts';
import type { JobSpending } from './job-budget.ts';
import type { JobLog } from './job-log.ts';

/** The default deadline: 40 consecutive LLM calls of 90 s. A job that is done or silent ends long before. */
export const askDeadlineMs = 3_600_000;

export interface AskInit extends AskOptions {
  readonly query: string;
  /** @internal The terms of the request, such as the account that LLM agents and hired skills ask before each LLM call. */
  readonly terms?: RequestTerms | undefined;
  /** The job's id, a UUID of version 7. An ask that has one joins no equal ask. @default a new one */
  readonly id?: string | undefined;
  readonly files?: readonly FileReference[];
  /** Restricts the request to agents that announce all of these resources. */
  readonly needs?: ResourceNeeds | undefined;
  readonly context?: Readonly<Record<string, unknown>>;
  /**
   * Time limit of the whole job, after which the partial result is returned. An idle job ends much earlier. @default
   * 3,600,000
   */
  readonly deadlineMs?: number;
  /** Idle timeout: an unfinished job ends after this long without entries or heartbeats, ms. @default 60,000 */
  readonly silenceMs?: number;
  /**
   * How long to collect offers after the first one. Agents that report that they are still evaluating get up to 30 s.
   * @default 700
   */
  readonly offerWindowMs?: number;
  /**
   * How long to wait for the first offer. It is extended while an agent reports that it is evaluating. @default 5,000
   */
  readonly firstOfferMs?: number;
  /** How long a complete job must stay quiet before it ends, in ms. @default 1,000 */
  readonly quietMs?: number;
  /** Only these agents are asked. @default all whose capabilities match */
  readonly only?: readonly Did[];
  /** With `only`: shared models that are asked beside the agents in `only`. Not for detached jobs. */
  readonly models?: readonly string[] | undefined;
  /**
   * How `only` was chosen. With `by-name`, a command accepts the request regardless of its wording. @default 'by-name'
   */
  readonly chosen?: 'by-name' | 'by-guess';
  /** @internal `only` lists all agents that the requester may ask. It has named none, so nothing with effects runs. */
  readonly isUnnamed?: boolean;
  /** Only these shared folders are searched and read. Each is its owner's name or DID. @default all */
  readonly folders?: readonly string[] | undefined;
  /** @internal With `on`: the sources of the other machines. */
  readonly unselected?: ReadonlySet<Did> | undefined;
  /** @internal With `audience`: the folders within it. */
  readonly audienceFolders?: readonly Did[] | undefined;
  /**
   * The private sources that the question was derived from. The question then reaches only the hosts that these
   * sources admit.
   */
  readonly label?: Label | undefined;
  /** A person states that their questions hold nothing private, although they continue a private conversation. Never let a model set it. */
  readonly isReleased?: boolean | undefined;
  /** @internal `only` lists the LLM agents that the label admits, and is not the requester's choice. */
  readonly isOnlyByLabel?: boolean | undefined;
  /** Offers below this are not taken. @default 0.2 */
  readonly confidenceMin?: number;
  /**
   * The LLM budget of the whole job, across all agents. An agent that finds it exhausted reports which part it
   * abandons.
   * @default no limit
   */
  readonly budget?: Spending;
  /** Requires each part to be reviewed by a member of the same domain, not just checked for form. @default false */
  readonly review?: boolean;
  /** The earlier turns of a conversation that `query` continues. Only the team sees the earlier answers. */
  readonly conversation?: readonly Turn[] | undefined;
  /**
   * The full id of the git commit that a coding agent must start from. An agent that lacks the commit does not
   * offer.
   */
  readonly baseCommit?: string | undefined;
  /** With `vote`: every LLM agent that bids answers, and no ballot follows. `ampmesh trial` asks this way. */
  readonly isTrial?: boolean | undefined;
  /** Votes use BFT consensus among the voters' nodes. @default false */
  readonly isByzantine?: boolean | undefined;
  /** Apply the request to each attached file, section or line. The members divide the items among themselves. */
  readonly each?: ItemKind | undefined;
  /** With `each` and `vote`: the replies that an interrupted job has collected. */
  readonly savedReplies?: readonly SavedReply[] | undefined;
  readonly onOffer?: (offer: JobOffer) => void;
  /** Called once for each agent that needs time to decide whether it can help, and each time that one is asked for its notes. */
  readonly onJudging?: (name: string, doing?: string) => void;
  /**
   * Receives the answer in pieces while it is written. Since the last `onTextReset`, the pieces add up to the text of
   * `composeAnswer` by the time that the job has ended.
   */
  readonly onText?: ((piece: string) => void) | undefined;
  /** The text so far is withdrawn, because a check, a tool call or a new lead replaces the draft. */
  readonly onTextReset?: (() => void) | undefined;
  /** Receives what the team does, in plain words: "Reading page 4 of lease.pdf". A line may quote a private folder. */
  readonly onActivity?: ((line: string) => void) | undefined;
  /** Gets the AG-UI events of the skills that work for the job, and of their nested work. Not for detached jobs. */
  readonly onEvent?: ((event: RunEvent) => unknown) | undefined;
  /** Answers `askUser` of those skills, or declines with `undefined`. Not for detached jobs. */
  readonly onQuestion?: ((question: UserQuestion) => unknown) | undefined;
  /**
   * `onQuestion` is also asked whether an LLM may call a skill that needs approval, and `true` allows it. Set it only if a
   * person answers who may answer the approvals at this node. @default false
   */
  readonly mayApprove?: boolean | undefined;
  /** Receives the job's entries, to follow them while it runs. */
  readonly onLog?: ((log: JobLog) => void) | undefined;
  /** Receives the job's space, to write in it. A job with this option always opens one, which costs more than a direct job. */
  readonly onSpace?: (space: Space) => void;
  /** Receives failures that do not end the job, such as a failed invitation to a late agent. */
  readonly onProblem?: (problem: unknown) => void;
  readonly signal?: AbortSignal;
  /** Disables request coalescing: this request neither joins an equal job nor can be joined. @default false */
  readonly isPrivate?: boolean;
  /** Keeps the request's words and embedding out of the team record. @default `isPrivate` */
  readonly isUnlisted?: boolean;
  /**
   * Whether a watcher agent is invited to read the job. @default true, unless the request is private or for named
   * agents
   */
  readonly isWatched?: boolean;
}

export interface JobResult {
  readonly id: string;
  readonly space: string;
  readonly end: JobEnd;
  readonly unmet: readonly Unmet[];
  readonly openConcerns: readonly string[];
  /**
   * The parts whose inputs were revised after they were written. Normally empty, unless the job was cut short or an
   * author went silent.
   */
  readonly outdated: readonly string[];
  /** Attached files that no offering agent can read. */
  readonly unread?: readonly FileReference[];
  /** Why some agents could not offer, such as "writer: the model answered 500". */
  readonly troubles?: readonly string[];
  /** The LLM agents and named agents that were left out because they did not reply in time. Absent if there are none. */
  readonly missing?: readonly MissingAgent[];
  readonly offers: readonly JobOffer[];
  /** The final contributions, in order, without those that were revised or withdrawn. */
  readonly contributions: readonly Contribution[];
  /** The contribution that brings the others together, or the one that answers the question best. */
  readonly deliverable: Contribution | undefined;
  readonly context: readonly ContextScore[];
  readonly names: ReadonlyMap<Did, string>;
  readonly view: JobView;
  readonly durationMs: number;
  /** LLM usage as reported by the agents. It is absent if this requester joined another's job. */
  readonly spent?: JobSpending;
  /** No member used a tool, private memory or an earlier conversation, so the answer may be cached. */
  readonly isCacheable?: boolean;
  /** Set if this request was coalesced with another agent's equal job, which it followed as a reader. */
  readonly joined?: JoinedJob;
}

/** Identifies the equal job that this request joined: its requester, and the message that asked to join it. */
export interface JoinedJob {
  readonly asker: Did;
  readonly request: string;
}

/** The fewest bids of LLM agents with which the request can be answered. */
export function countNeededBids({ vote, each }: Pick<AskInit, 'vote' | 'each'>): number {
  return typeof vote === 'number' ? vote : Number((vote ?? each) !== undefined);
}

/** The user's earlier requests. A follow-up such as "Make it shorter" does not reveal the skills that it needs. */
export function earlierRequests({ conversation = [] }: Pick<AskInit, 'conversation'>): string {
  const requests = conversation.filter(({ role }) => role === 'user').map(({ text }) => text);
  return requests.join(' ').slice(-800).toWellFormed();
}

/** The text by which agents and documents are found for a request. */
export function searchText(init: Pick<AskInit, 'query' | 'conversation'>): string {
  return `${earlierRequests(init)} ${init.query}`.trim().slice(0, 1_000).toWellFormed();
}
