/** The types of the chat's API, which the web UI and `ampmesh chat` use. */
import type { JobAnswer, TeamReport } from '../../../apps/jobs/answer/index.ts';
import type { AskOptions } from '../../../protocol/job/ask-options.ts';
import type { Evidence } from '../../../protocol/job/messages.ts';
import type { FileReference } from '../../../protocol/messages.ts';

export interface ChatHead {
  readonly id: string;
  readonly title: string;
  /** When its latest question was asked, in Unix ms. */
  readonly at: number;
  readonly isRunning?: boolean;
  readonly isPinned?: boolean;
}

export interface Chat extends ChatHead {
  readonly turns: readonly ChatTurn[];
}

/** A question, and what has become of it. */
export interface ChatTurn extends Dialogue {
  readonly id: string;
  readonly at: number;
  readonly question: string;
  readonly files: readonly FileReference[];
  /** The names of the only folders that were used. */
  readonly folders?: readonly string[] | undefined;
  /** Such as `vote`. */
  readonly askOptions?: AskOptions | undefined;
  /** This turn is a new version of the previous turn, which later questions no longer include. */
  readonly isRevision?: boolean | undefined;
  /** Set if it runs `ampmesh build` instead of a job. */
  readonly build?: { readonly step: 'plan' | 'start' | 'resume'; readonly goal: string } | undefined;
  /** `erased`: the answer came from a private folder, and its job has since been erased. */
  readonly state: 'running' | 'done' | 'stopped' | 'failed' | 'erased';
  /** What the team has done, in plain words. */
  readonly steps: readonly string[];
  /** The unchecked text of a running or stopped turn. */
  readonly draft?: string | undefined;
  /** The latest draft of a running turn that the team has withdrawn. */
  readonly withdrawn?: string | undefined;
  readonly answer?: ChatAnswer | undefined;
  readonly error?: string | undefined;
  /** Set if `error` has a code, such as AMP-1406 when no agent offered. */
  readonly errorCode?: string | undefined;
  readonly job?: string | undefined;
  readonly space?: string | undefined;
  readonly isPrivate?: boolean | undefined;
  readonly durationMs?: number | undefined;
  readonly rating?: 'good' | 'bad' | undefined;
  /** Says who keeps the user's correction, or the published gap. */
  readonly receipt?: string | undefined;
  /** That note's id, and a correction's text unless the answer is private. */
  readonly note?: { readonly id: string; readonly correction?: string | undefined } | undefined;
}

/** The questions that skills ask the person now, and the person's earlier replies. */
export interface Dialogue {
  readonly questions?: readonly ChatQuestion[] | undefined;
  readonly replies?: readonly ChatReply[] | undefined;
}

export interface ChatReply {
  readonly from: string;
  readonly question: string;
  /** Empty if the person has declined. */
  readonly answer: string;
}

export interface ChatQuestion {
  readonly id: string;
  /** The name that the asking agent chose for itself. */
  readonly from: string;
  readonly text: string;
  /** The JSON Schema of the answer. */
  readonly schema?: Readonly<Record<string, unknown>> | undefined;
  /** Why the previous answer did not fit. */
  readonly refusal?: string | undefined;
}

/** An uncited passage that the reader should see beside the cited source `number`. */
export interface RelatedSource {
  readonly source: Evidence;
  readonly number: number;
  /**
   * The related source is a later document, the document that the cited correction corrects, or a correction of the
   * cited document.
   */
  readonly relation: 'newer' | 'corrected' | 'correction';
}

export interface ChatAnswer extends Pick<JobAnswer, 'outcome' | 'lacks' | 'text' | 'body' | 'open'> {
  /** The paragraphs of Markdown that code adds below the sources. */
  readonly notes: readonly string[];
  /** The answer is a question to the user. */
  readonly needsInput: boolean;
  /** The private sources that it was derived from. */
  readonly label?: readonly string[] | undefined;
  /** The source `[1]` comes first. */
  readonly sources: readonly Evidence[];
  readonly related?: readonly RelatedSource[];
  readonly files: readonly (FileReference & { readonly from: string })[];
  readonly participants: readonly Participant[];
  readonly conflicts: TeamReport['conflicts'];
  readonly vote: Omit<NonNullable<TeamReport['vote']>, 'certificate'> | undefined;
}

export interface Participant {
  readonly name: string;
  readonly role: 'lead' | 'member' | 'folder';
  /** The DID of its node in a stored answer, and the node's name in a shown one. */
  readonly machine: string;
  readonly isHere: boolean;
  /** One line for each contribution. */
  readonly contributed: readonly string[];
  /** The numbers of the sources that it supplied. */
  readonly sources: readonly number[];
}

/** One line of `GET /page/chats/:id`. The first has the `chat`. The others change its last turn, while that runs. */
export interface ChatEvent {
  readonly chat?: Chat;
  readonly piece?: string;
  /** The draft so far is withdrawn. */
  readonly isReset?: true;
  readonly step?: string;
  /** Replaces the last turn. */
  readonly turn?: ChatTurn;
}
