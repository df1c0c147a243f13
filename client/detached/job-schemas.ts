/** The JSON formats of a detached job in the queue: request, progress and result. */
import type { Did } from '../../protocol/brand.ts';
import { AmpError } from '../../protocol/errors.ts';
import type { JobView } from '../../protocol/job/job-view.ts';
import type { AskInit, DraftAddress, JobResult, JobSpending } from '../job/index.ts';

export const jobFormat = 1;
/** Time after a job's deadline for delivering a partial result, before the queue gives the job up. */
export const deliveryMs = 120_000;

export interface JobOrder
  extends Pick<
    AskInit,
    | 'query'
    | 'context'
    | 'budget'
    | 'review'
    | 'needs'
    | 'only'
    | 'offerWindowMs'
    | 'conversation'
    | 'vote'
    | 'isByzantine'
    | 'each'
    | 'baseCommit'
  > {
  readonly format: number;
  /** The agent that gets the answer while it is written. See `listenToDraft`. */
  readonly draftTo?: DraftAddress | undefined;
  /** A cached answer. If set, no team is formed. Its files are among the job's files. */
  readonly answer?: StoredJobResult;
}

/** A line of a job's timeline. */
export interface JobLine {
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
  const find = (id: string | undefined) => view.contributions.find((one) => one.id === id);
  return {
    ...rest,
    names: new Map(names),
    view: { ...view, providers: new Map(view.providers) },
    contributions: contributions.flatMap((id) => find(id) ?? []),
    deliverable: find(deliverable),
  };
}

export function checkJobFormat(format: unknown): void {
  if (format !== jobFormat)
    throw new AmpError('AMP-1007', `The job has format ${String(format)}; this release reads ${jobFormat}.`);
}
