/**
 * What `ampmesh agent dev` and the process of one version of the agents send each other, as lines of JSON.
 * `python/ampmesh/__main__.py` implements the same.
 */

export interface ReplicaStart {
  /** Until `endTrial`, a failed call of an idempotent skill goes to another replica. */
  readonly isOnTrial: boolean;
}

/** A declared error counts as done, and a refused or cancelled call not at all. */
export interface CallCounts {
  readonly open: number;
  readonly done: number;
  readonly failed: number;
  /** The latest failure. */
  readonly problem?: string;
}

/** On the process's stdin. The end of stdin stops it too. */
export type HostCommand =
  | { readonly load: readonly string[] }
  /** With `replica`, the process counts its calls. */
  | { readonly start: true; readonly replica?: ReplicaStart | undefined }
  | { readonly endTrial: true }
  | { readonly stopMs: number };

/** On the process's stdout, after {@link eventMark}, so that they stay in order with what the agents print. */
export type HostEvent =
  /** `files` are all source files that were read, also if the load failed. */
  | {
      readonly kind: 'loaded';
      readonly files: readonly string[];
      readonly names: readonly string[];
      readonly problem?: string;
    }
  | { readonly kind: 'started' }
  | { readonly kind: 'calls'; readonly counts: CallCounts }
  /** Shown also with `--quiet`. */
  | { readonly kind: 'warning'; readonly text: string }
  | { readonly kind: 'log' | 'activity' | 'error'; readonly name: string; readonly text: string };

export const eventMark = '\u001eampmesh ';
