/** The types of the web UI's API. The server and the browser code are always from the same release. */

import type { JobHead, JobRecord, Spent } from '../../../node/observability/index.ts';
import type { Right } from '../../../node/permissions/index.ts';
import type { PendingApproval } from '../../../node/runtime/decisions/index.ts';
import type { TrackRecord } from '../../../node/runtime/reputation/index.ts';
import type { Pooling } from '../../../protocol/job/pooling.ts';
import type { Envelope, FileReference } from '../../../protocol/messages.ts';
import type { RouterSavings } from '../../../protocol/models/shared-models.ts';
import type { Usage } from '../../../protocol/models/thinking.ts';
import type { VoteVerdict } from '../../../protocol/selection/index.ts';
import type { TimelineEntry } from '../../../protocol/timeline/index.ts';
import type { WorkEntry } from '../../../protocol/work/work-history.ts';
import type { Dialogue } from './chat-types.ts';

export interface ShownNow {
  readonly nowMs: number;
  readonly node: string;
  readonly mesh: string;
  /** Changes when a folder, a source, a model or a tool is shared, or no longer. */
  readonly sharesVersion: string;
  readonly hasLlm: boolean;
  readonly me: {
    readonly name: string;
    readonly did: string | undefined;
    readonly may: readonly Right[];
    readonly skill: string;
  };
  /** The most pressing first. */
  readonly attention: readonly Attention[];
  readonly nodes: readonly ShownNode[];
  /** The person's running calls from forms. */
  readonly calls: readonly { readonly id: string; readonly skill: string; readonly environment: string }[];
  /** The questions that skills ask the person, in those calls or in a `chat`. */
  readonly questions: readonly { readonly id: string; readonly text: string; readonly chat?: string }[];
  /** The total number of waiting items. `approvals` and `inbox` hold only the oldest. */
  readonly waitingCount: number;
  readonly approvals: readonly PendingApproval[];
  readonly inbox: readonly InboxItem[];
  readonly answered: readonly {
    readonly at: number;
    readonly how: string;
    readonly text: string;
    readonly job?: Pick<JobHead, 'id' | 'query'> | undefined;
  }[];
  /** The latest. */
  readonly jobs: readonly ShownJob[];
  readonly runningCount: number;
  readonly events: readonly { readonly atMs: number; readonly text: string }[];
  /** Messages per second over the last two minutes, oldest first. */
  readonly rates: readonly number[];
}

export interface ShownTimeline {
  /** The oldest first. */
  readonly entries: readonly TimelineEntry[];
  readonly isCut: boolean;
  /** The ids of the votes whose certificate the viewer may download. */
  readonly certified: readonly string[];
  /** The votes of which this node has only the ballots of its own agents. */
  readonly partialVotes: readonly {
    readonly id: string;
    readonly seenCount: number;
    readonly voterCount: number;
  }[];
}

export interface Attention {
  readonly level: 'fault' | 'warning';
  readonly what: string;
  readonly todo: string;
  /** A link target within the web UI. */
  readonly to?: string;
}

export interface ShownNode {
  readonly did: string;
  readonly name: string;
  readonly isHere: boolean;
  readonly isUp: boolean;
  /** The node has been silent for a few seconds, and is not lost yet. */
  readonly isSuspect?: boolean;
}

export interface ShownAgents {
  readonly agents: readonly ShownAgent[];
  /** The pairs of agents that exchanged messages recently, as indexes into `agents`. */
  readonly talk: readonly (readonly [number, number])[];
}

/** For each task with enough known answers, the vote beside its best member; and what the router has cost. */
export interface ShownProof {
  readonly verdicts: readonly VoteVerdict[];
  readonly savings: RouterSavings;
}

/** `did` is absent for a shared model. */
export type ShownTrackRecord = TrackRecord & { readonly name: string; readonly did: string | undefined };

export interface ShownAgent {
  readonly did: string;
  readonly name: string;
  /** The name that it shares with its replicas. */
  readonly group: string;
  readonly node: string;
  readonly isPerson: boolean;
  /** The agent represents a command or an HTTP client, or is its node's own. */
  readonly isClient: boolean;
  /** The agent serves a shared folder, source or model. */
  readonly isShare: boolean;
  /** 0 to 1; none while it is away. */
  readonly load: number | undefined;
  readonly skills: readonly ShownSkill[];
  readonly version: { readonly name: string; readonly trafficShare: number } | undefined;
  /** For an agent of this node: its handlers' LLM calls since the node started, including calls to its own provider. */
  readonly spent: Spent | undefined;
}

export interface ShownSkill {
  /** Absent for a capability that is only described in words. */
  readonly name: string | undefined;
  readonly text: string;
}

export interface AgentDetail {
  readonly skills: readonly (ShownSkill & {
    readonly models: readonly string[];
  })[];
  /** Below 1 when its answers have drifted. */
  readonly rankFactor: number;
  readonly jobs: readonly ShownJob[];
}

export interface AgentWork {
  /** The newest first. */
  readonly entries: readonly (WorkEntry & Readonly<Record<'agent' | 'skill' | 'machine', string>>)[];
  /** One entry for each replica and skill. Seeing the counts needs the permission `watch`. */
  readonly counts:
    | readonly { readonly skill: string; readonly done: number; readonly failed: number }[]
    | undefined;
  /** One sentence for each reason why a machine is missing. */
  readonly gaps: readonly string[];
}

export interface MeshHealth {
  readonly failing: readonly FailingSkill[];
  /** The faults of other machines. */
  readonly faults: readonly Readonly<Record<'node' | 'machine' | 'what' | 'todo', string>>[];
  readonly gaps: readonly string[];
}

export interface FailingSkill {
  readonly agent: string;
  readonly skill: string;
  /** Of its latest `count` outcomes. */
  readonly failedCount: number;
  readonly count: number;
  /** The very latest has succeeded. */
  readonly hasRecovered: boolean;
  /** These describe the latest failure. */
  readonly atMs: number;
  readonly machine: string;
  readonly error?: string | undefined;
}

/** A call from a skill's form. */
export interface SkillCall extends Dialogue {
  readonly id: string;
  readonly skill: string;
  readonly input: unknown;
  readonly state: 'running' | 'done' | 'failed' | 'stopped';
  readonly atMs: number;
  readonly tookMs?: number;
  readonly runs: readonly NestedRun[];
  /** The first items of a stream. */
  readonly items: readonly unknown[];
  readonly itemCount: number;
  readonly output?: unknown;
  readonly error?: string;
  readonly usage?: Usage;
  /** For a skill with state: the id of its run, and of the approvals that it waits for. */
  readonly run?: string;
  readonly approvals?: readonly string[];
}

/** One handler that works for a call. */
export interface NestedRun {
  readonly id: string;
  readonly parent: string | undefined;
  readonly name: string;
  readonly state: 'running' | 'done' | 'failed';
  /** Its latest message. */
  readonly text: string;
  readonly tools: readonly string[];
  readonly error?: string;
  /** Some of the run's text, its tools or the runs below it are not listed. */
  readonly isCut?: boolean;
}

export interface ShownJob
  extends Pick<JobHead, 'id' | 'space' | 'query' | 'askerName' | 'detached' | 'at' | 'isAskedHere'> {
  readonly end: JobHead['end'];
  readonly spent: Spent;
  /** The names of the agents or people that a running job waits for. */
  readonly waitsFor: readonly string[];
}

export interface JobStory {
  readonly head: JobHead;
  readonly notes: readonly JobRecord[];
  readonly entries: readonly Envelope[];
  /** The facts so far, before the team has them. Only the requester and the operator get them. */
  readonly pooling?: Pooling | undefined;
  /** Entries that hold only the beginning of their content. */
  readonly longIds: readonly string[];
  /** The approval requests of the job's members at this node, including answered ones. */
  readonly approvals: readonly PendingApproval[];
  /** Every agent that appears in the job, by DID. */
  readonly who: Readonly<
    Record<string, { readonly name: string; readonly node: string; readonly isAway: boolean }>
  >;
  /** Agents that match the question but from which this node received no reply. */
  readonly near: readonly { readonly agent: string; readonly similarity: number }[];
  /** The result of verifying the certificate in each `decided` entry. */
  readonly certificates: Readonly<Record<string, { readonly isValid: boolean; readonly text: string }>>;
  /** One sentence for each part of the job's history that this node lacks. */
  readonly gaps: readonly string[];
  readonly isMember: boolean;
  readonly mayStop: boolean;
}

/** Something that waits for one person. */
export interface InboxItem {
  readonly id: string;
  readonly kind: 'ask' | 'part' | 'call' | 'task' | 'ballot';
  readonly from: string;
  readonly fromName: string;
  readonly text: string;
  readonly untilMs: number;
  /** The job, the task or the decision. */
  readonly about: string;
  readonly space?: string | undefined;
  readonly files?: readonly FileReference[] | undefined;
  readonly fencing?: number;
  readonly options?: readonly string[];
  readonly rule?: string;
  /** When and how the item was handled. */
  readonly done?: { readonly at: number; readonly how: string };
}

export interface ShownFiles {
  /** Absent while the setting `agentFolder` is empty. */
  readonly folder: string | undefined;
  readonly files: readonly ShownFile[];
}

export interface ShownFile {
  readonly name: string;
  readonly text: string;
  readonly state: 'stopped' | 'starting' | 'running';
  readonly log: readonly string[];
}
