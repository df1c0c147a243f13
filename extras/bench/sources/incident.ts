/** A public incident, divided among its owners as a team would have it. */
import type { Snapshot } from '../../../apps/sources/scan/collectors/compare-snapshots.ts';

export interface OwnerData {
  readonly name: string;
  /** The lines of its log before the window, and in it. */
  readonly log: { readonly before: readonly string[]; readonly inside: readonly string[] };
  /** A CSV file with a time column. */
  readonly metrics?: string | undefined;
  /** The outputs of `kubectl describe`. The last is in the window. */
  readonly snapshots?: readonly Snapshot[] | undefined;
}

export interface Incident {
  readonly id: string;
  readonly kind: string;
  readonly faultyOwner: string;
  readonly window: { readonly since: number; readonly until: number };
  readonly owners: readonly OwnerData[];
  /** A file of its logs is not in the folder. */
  readonly lacksLogs: boolean;
}
