/** Records the size of a node's data once a day, so that `doctor` can say what grows and when the disk will be full. */
import type { Store } from '../../protocol/ports.ts';
import type { Problem } from '../adapters/peers/index.ts';

const bucket = 'disk-samples-1';
const dayMs = 24 * 3_600_000;
/** A week evens out weekends. */
const samplesMax = 8;
const measuredMsMin = 3_600_000;
const warnedDays = 30;

const settings = { graph: 'keepGraphDays', history: 'keepHistoryDays', files: 'keepFilesDays' } as const;
type Part = keyof typeof settings;

/** In bytes. `history` is all of the database that is not the graph. */
export type DiskSample = Readonly<Record<Part | 'atMs', number>>;
type Retentions = { readonly [Name in (typeof settings)[Part]]?: number };

export interface DiskGrowth {
  /** The fastest first. */
  readonly parts: readonly {
    readonly part: Part;
    readonly bytes: number;
    /** `null` during a node's first hour. */
    readonly bytesPerDay: number | null;
    readonly setting: string;
    /** The setting's value. With 0, there is no limit. */
    readonly keptDays: number;
  }[];
  /** `null` if nothing grows. */
  readonly daysUntilFull: number | null;
}

/** The oldest first. Samples from a clock that was ahead are left out. */
function readSamples(store: Store, nowMs: number): readonly DiskSample[] {
  const samples: DiskSample[] = JSON.parse((store.get(bucket, 'samples') as string | undefined) ?? '[]');
  return samples.filter(({ atMs }) => atMs <= nowMs);
}

export function recordSample(store: Store, now: DiskSample): void {
  const samples = readSamples(store, now.atMs);
  if (now.atMs - (samples.at(-1)?.atMs ?? 0) < dayMs) return;
  store.commit([{ bucket, key: 'samples', value: JSON.stringify([...samples, now].slice(-samplesMax)) }]);
}

export function describeGrowth(
  store: Store,
  now: DiskSample,
  freeBytes: number,
  retentions: Retentions,
): DiskGrowth {
  const [first = now] = readSamples(store, now.atMs);
  const spanMs = now.atMs - first.atMs;

  const parts = (Object.keys(settings) as Part[]).map((part) => ({
    part,
    bytes: now[part],
    bytesPerDay: spanMs < measuredMsMin ? null : Math.round(((now[part] - first[part]) * dayMs) / spanMs),
    setting: settings[part],
    keptDays: retentions[settings[part]] ?? 0,
  }));
  parts.sort((a, b) => (b.bytesPerDay ?? 0) - (a.bytesPerDay ?? 0));

  const total = parts.reduce((sum, { bytesPerDay }) => sum + Math.max(0, bytesPerDay ?? 0), 0);
  return { parts, daysUntilFull: total > 0 ? Math.floor(freeBytes / total) : null };
}

export function findGrowthProblems({ parts, daysUntilFull }: DiskGrowth): readonly Problem[] {
  if (daysUntilFull === null || daysUntilFull > warnedDays) return [];

  const { setting, keptDays } = parts[0]!;
  const what = `At this node's recent growth, its disk is full in ${daysUntilFull} days.`;
  const todo = `${keptDays === 0 ? 'Set' : 'Lower'} ${setting}, or add disk space.`;
  return [{ kind: 'disk', level: 'note', what, todo }];
}
