/** Chooses the epochs of one author that are worth replacing. */
import { supersededMax } from '../../../../crdt/frames/index.ts';
import {
  copyBytesMax,
  type EntryChange,
  type EpochFacts,
  measureEntry,
} from '../../../../crdt/replica/index.ts';

/** All values are heuristic. */
export const defaultThresholds = {
  /** A compaction must replace this many writes. A new replica downloads fewer in about 200 kB. */
  writesMin: 1_024,
  /** The same for writes that have outlived the retention. Fewer take less space than a checkpoint. */
  overdueWritesMin: 8,
  /** An epoch is sparse if at most this share of its writes is alive. */
  liveShareMax: 0.25,
  /** An epoch with fewer writes is short. A writer is also checked once in so many frames. */
  shortWrites: 256,
  /** So many short epochs are merged, whatever they hold. Each costs a head and an attachment record on every node. */
  shortEpochsMin: 32,
  /** An unchanged epoch is not read again sooner. */
  recheckMs: 24 * 3_600_000,
  /** How long a node compares summaries after its start, before it believes that it has all its earlier frames. */
  catchUpMs: 10_000,
};

export type CompactionThresholds = Readonly<typeof defaultThresholds>;

/** Of one compaction: a quarter of an epoch's keys, and half of what peers accept from an author at once. */
const copiesMax = { count: 32_768, bytes: 4 * 1024 * 1024 };
/** Checkpoints stay for ever, so a few dead entries wait for this share of the retention, in which more gather. */
const graceShare = 0.1;
const shortBytes = 128 * 1024;
/** A frame's signature, hashes and row key. */
const frameOverheadBytes = 240;

/** What a compaction would keep of an epoch. */
export interface EpochSurvey extends EpochFacts {
  readonly isSparse: boolean;
  /** The epoch has an entry within 96 bytes of a frame's limit, which no copy can hold. */
  readonly isUncopyable: boolean;
  readonly liveCount: number;
  readonly liveBytes: number;
  readonly deadKeys: readonly string[];
  /** The time of the oldest dead entry. */
  readonly deadSinceMs: number;
}

export function isShort({ writeCount, bytes }: EpochFacts, thresholds: CompactionThresholds): boolean {
  return writeCount < thresholds.shortWrites && bytes < shortBytes;
}

/** Reads an epoch's current entries. It stops early at a long epoch that is not sparse. */
export function surveyEpoch(
  facts: EpochFacts,
  entries: Iterable<EntryChange>,
  isDead: (entry: EntryChange) => boolean,
  thresholds: CompactionThresholds,
): EpochSurvey {
  const countMax = thresholds.liveShareMax * facts.writeCount;
  // Without a limit in bytes, a few large values would be copied again for each thousand small writes.
  const bytesMax = 2 * thresholds.liveShareMax * (facts.bytes + frameOverheadBytes * facts.writeCount);
  const deadKeys: string[] = [];
  const survey = {
    ...facts,
    isSparse: true,
    isUncopyable: false,
    liveCount: 0,
    liveBytes: 0,
    deadKeys,
    deadSinceMs: Number.POSITIVE_INFINITY,
  };

  for (const entry of entries) {
    if (isDead(entry)) {
      deadKeys.push(entry.key);
      survey.deadSinceMs = Math.min(survey.deadSinceMs, entry.mark.at);
      continue;
    }

    const bytes = measureEntry(entry);
    survey.liveCount += 1;
    survey.liveBytes += bytes;
    survey.isUncopyable ||= bytes > copyBytesMax;
    survey.isSparse = survey.liveCount <= countMax && survey.liveBytes <= bytesMax;
    if (!survey.isSparse && !isShort(facts, thresholds)) break;
  }
  return survey;
}

/** Returns the epochs to replace, or none if that is not worth a checkpoint. Without a retention, both times are 0. */
export function planCompaction(
  surveys: readonly EpochSurvey[],
  { beforeMs, retentionMs }: { readonly beforeMs: number; readonly retentionMs: number },
  thresholds: CompactionThresholds,
): readonly EpochSurvey[] {
  const copyable = surveys.filter(({ isUncopyable }) => !isUncopyable);
  const sparse = copyable.filter(({ isSparse }) => isSparse);
  const overdueMs = beforeMs - graceShare * retentionMs;
  const overdue = sparse.filter(({ deadSinceMs, lastAt }) => Math.min(deadSinceMs, lastAt) < overdueMs);
  const short = copyable.filter((survey) => isShort(survey, thresholds));

  const isMergeDue = short.length >= thresholds.shortEpochsMin;
  const freesEnough =
    countWrites(sparse) >= thresholds.writesMin || countWrites(overdue) >= thresholds.overdueWritesMin;
  if (!isMergeDue && !freesEnough) return [];

  // Claims of one age die together, so young epochs stay apart if they can.
  const merged = short.filter(({ lastAt }) => isMergeDue || beforeMs === 0 || lastAt < beforeMs);
  return takeWithinLimits(new Set([...sparse, ...merged]));
}

function countWrites(epochs: readonly EpochFacts[]): number {
  return epochs.reduce((sum, { writeCount }) => sum + writeCount, 0);
}

/** The first epochs whose copies fit in one compaction, and at least one. */
export function takeWithinLimits<Epoch extends Pick<EpochSurvey, 'liveCount' | 'liveBytes'>>(
  epochs: Iterable<Epoch>,
): Epoch[] {
  const taken: Epoch[] = [];
  let count = 0;
  let bytes = 0;

  for (const epoch of epochs) {
    count += epoch.liveCount;
    bytes += epoch.liveBytes;
    const isFull = count > copiesMax.count || bytes > copiesMax.bytes || taken.length === supersededMax;
    if (isFull && taken.length > 0) break;
    taken.push(epoch);
  }
  return taken;
}
