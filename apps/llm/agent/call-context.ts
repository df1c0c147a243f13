/** The context of LLM and tool calls: the work that they serve, and how they are charged. */

import type { Thought } from '../../../client/internal.ts';
import type { ListenerAddress, Payer } from '../../../protocol/calls/index.ts';
import type { TeamToolCall } from '../../../protocol/job/messages.ts';
import type { FileReference } from '../../../protocol/messages.ts';
import { toReaderKey } from '../../../protocol/models/shared-models.ts';
import type { Delegation, GuestLimits } from '../../../protocol/privacy/index.ts';
import type { AttachedFile } from '../../documents/client/index.ts';
import type { Spending } from '../../jobs/job/index.ts';

/** The job, task or ballot on whose behalf LLM and tool calls are made. */
export interface CallContext {
  /** The space of a job; the id of a task, an ask or a decision. */
  readonly id: string;
  readonly asker: string;
  /** The name of the person for whom a shared tool runs. */
  readonly caller?: string | undefined;
  /** The text of the request. */
  readonly request: string;
  readonly space?: string | undefined;
  readonly trace?: string | undefined;
  /** @default that of the running handler */
  readonly payer?: Payer | undefined;
  readonly signal: AbortSignal;
  /** Returns the requester's remaining budget. */
  left?(): Spending;
  /** Set if the work belongs to a defined agent's coalition or vote. */
  readonly thought?: Thought;
  /** Set if a job belongs to such work. It wraps one LLM call. */
  readonly think?: (<Value>(run: (thought: Thought) => Promise<Value>) => Promise<Value>) | undefined;
  /** Charges usage to the requester. */
  spend?(used: Spending): void;
  /** Tells the requester that a call is running, until the returned function is called. */
  readonly beginCall?: ((atLeast: Spending) => () => void) | undefined;
  /** Counts what the work has spent before a restart. */
  readonly resume?: ((spent: Spending) => void) | undefined;
  /** True if the bill reaches the requester with the result. */
  readonly isBilledAtEnd?: boolean;
  /** Reports the agent's current activity to the caller, in one line. */
  onDoing?(line: string): void;
  /** Reports the shared model that answered a call, and its machine. */
  onSharedModel?(writtenBy: string): void;
  /** Saves a finished step, so that the work can resume after a crash. */
  onStep?(text: string): Promise<void>;
  /** The result depends on a tool or on private memory, so it must not be cached. */
  onImpure?(): Promise<void>;
  /** The requester, if it takes the events and questions of skills. */
  readonly listener?: ListenerAddress | undefined;
  /** Tells the team that a call of a skill or a shared tool has ended. It never rejects. */
  onToolCall?(call: TeamToolCall): Promise<void>;
  /** Set in a direct job. It throws, and the work starts again in a space, where a restart cannot repeat an effect. */
  readonly requireSpace?: (() => never) | undefined;
  /** Tells the team of a tool call with effects. Resolves with false if a lost member has made the same call. */
  announceEffect?(effect: { step: string; tool: string; digest: string }): Promise<boolean>;
  /** The requester saves each result, so the journal need not reach the disk. */
  readonly isSavedByRequester?: boolean;
  /** Proves the requester's permissions to the owners of documents. */
  readonly delegation?: Delegation | undefined;
  /** The job reads a private folder, so nothing from it may be stored or sent outside the job. */
  readonly isPrivate?: boolean;
  /** Set if the requester is a guest. */
  readonly guest?: GuestLimits;
  /** The document or tool whose untrusted text the LLM has read, if any. */
  readonly origin?: string | undefined;
  /** The files of the job or task, for the document tools. */
  readonly attached?: readonly AttachedFile[] | undefined;
  /** Set only when the call is for a part of a job. */
  readonly job?: { readonly files: readonly FileReference[]; readonly hasSteps?: boolean };
}

/** A model call for the audit log, without prompt and answer. */
export interface AuditedCall {
  readonly kind: 'model' | 'tool';
  readonly name: string;
  /** `unknown`: the agent was stopped while the call ran. */
  readonly outcome: 'done' | 'failed' | 'refused' | 'denied' | 'unknown';
  readonly tookMs: number;
  readonly cost: number;
  readonly tokens?: number;
  /** SHA-256 of a tool's arguments as canonical JSON. */
  readonly digest?: string;
  readonly resultBytes?: number;
  /** The id under which a person was asked. */
  readonly approval?: string | undefined;
}

/** Resolves once the call is written down; never rejects. */
export type Audit = (
  call: AuditedCall,
  callContext: Pick<CallContext, 'caller' | 'isBilledAtEnd' | 'id' | 'asker' | 'trace' | 'request'>,
) => Promise<void>;

/** In a private job, the agents and model servers that the folders' owners have admitted. Otherwise `undefined`. */
export function listReaders({ isPrivate, delegation }: Pick<CallContext, 'isPrivate' | 'delegation'>) {
  return isPrivate === true ? (delegation?.readers.map(toReaderKey) ?? []) : undefined;
}
