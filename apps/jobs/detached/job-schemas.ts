/** The JSON formats of a detached job in the queue: request, progress and result. */
import type { Did } from '../../../protocol/brand.ts';
import type { AccountAddress } from '../../../protocol/calls/index.ts';
import { AmpError } from '../../../protocol/errors.ts';
import type { AskOptions } from '../../../protocol/job/ask-options.ts';
import type { JobView } from '../../../protocol/job/job-view.ts';
import type { Credential } from '../../../protocol/privacy/index.ts';
import type { AskInit, DraftAddress, JobResult, JobSpending } from '../job/index.ts';

export const jobFormat = 1;
/** Time after a job's deadline for delivering a partial result, before the queue gives the job up. */
export const deliveryMs = 120_000;

export interface JobOrder
  extends AskOptions,
    Pick<
      AskInit,
      | 'query'
      | 'context'
      | 'review'
      | 'needs'
      | 'only'
      | 'chosen'
      | 'offerWindowMs'
      | 'conversation'
      | 'isByzantine'
      | 'each'
      | 'baseCommit'
    > {
  readonly format: number;
  /** @internal The account of a workflow's step, which the members ask before each LLM call. */
  readonly account?: AccountAddress | undefined;
  /** For the access logs of the sources. */
  readonly orderedBy?: Credential | undefined;
  /** The agent that gets the answer while it is written. See `listenToDraft`. */
  readonly draftTo?: DraftAddress | undefined;
  /** A cached answer. If set, no team is formed. Its files are among the job's files. */
  readonly answer?: StoredJobResult;
}

/** The event that a line of the timeline reports. */
export type JobEvent =
  | { readonly type: 'attempt' | 'offer' | 'judging' | 'team' | 'problem' | 'failed' | 'skipped' }
  /** No team could be formed, and none worked on the job before. `what` is the description of the error AMP-1406. */
  | { readonly type: 'nobody-offered'; readonly what: string };

/** A line of a job's timeline. Programs decide by `event`, and show `text`. */
export interface JobLine {
  readonly event?: JobEvent;
  /** Counts from 1, over all attempts. */
  readonly number: number;
  readonly at: number;
  readonly who: string;
  readonly text: string;
}

export interface DetachedProgress {
  /** The most recent lines of the timeline. */
  readonly lines: readonly JobLine[];
  readonly spent?: JobSpending | undefined;
}

export interface StoredJobResult extends Omit<JobResult, 'names' | 'view' | 'contributions' | 'deliverable'> {
  readonly format: number;
  readonly names: readonly [Did, string][];
  readonly view: Omit<JobView, 'providers'> & { readonly providers: readonly [string, readonly Did[]][] };
  /** Ids of the view's contributions. */
  readonly contributions: readonly string[];
  readonly deliverable: string | undefined;
  /** The key that was made to ask this one team. Only its holder can rate their work. */
  readonly askerKey?: string | undefined;
}

export function storeJobResult({
  names,
  view,
  contributions,
  deliverable,
  ...rest
}: JobResult): StoredJobResult {
  return {
    format: jobFormat,
    ...rest,
    names: [...names],
    view: { ...view, intentions: [], providers: [...view.providers] },
    contributions: contributions.map(({ id }) => id),
    deliverable: deliverable?.id,
  };
}

export function restoreJobResult({
  format,
  askerKey: _askerKey,
  names,
  view,
  contributions,
  deliverable,
  ...rest
}: StoredJobResult): JobResult {
  checkJobFormat(format);
  const find = (id: string | undefined) => view.contributions.find((contribution) => contribution.id === id);
  return {
    ...rest,
    names: new Map(names),
    view: { ...view, providers: new Map(view.providers) },
    contributions: contributions.flatMap((id) => find(id) ?? []),
    deliverable: find(deliverable),
  };
}

export function checkJobFormat(format: unknown): void {
  if (format !== jobFormat) {
    throw new AmpError('AMP-1007', `The job has format ${String(format)}; this release reads ${jobFormat}.`);
  }
}
