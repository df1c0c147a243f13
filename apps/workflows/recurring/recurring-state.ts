/** The state that a recurring workflow keeps between rounds, and its daily report. */
import type { FlowCost, FlowEntry, FlowQuestion } from '../running/flow-journal.ts';

export interface LoopGap {
  /** The index of the observer that reported the gap. */
  readonly looker: number;
  readonly id: string;
  /** The gap as first reported. It never changes, so that an approved action cannot be swapped afterwards. */
  readonly what: string;
  readonly action: string;
  readonly weight: number;
  readonly sinceRound: number;
  tries: number;
  /** Ids of the questions about this try that a person approved. */
  allowed: string[];
  question?: FlowQuestion | undefined;
  /**
   * The journal entries of this attempt before it paused for approval. They are not repeated, so no approval is used
   * twice.
   */
  begun?: readonly FlowEntry[] | undefined;
  /** The reason why the gap was left to a person. */
  left?: string;
  /** The last attempt, until an observation shows whether it helped. */
  unchecked?: { readonly by: readonly string[]; readonly undo?: LoopUndo } | undefined;
}

/** What an action's `undo` needs in a later round, which has another trigger and a new journal. */
export interface LoopUndo {
  readonly event: unknown;
  readonly entries: readonly FlowEntry[];
}

export interface FlowDay {
  readonly date: string;
  rounds: number;
  quietRounds: number;
  spent: FlowCost;
  /** How often each thing happened. */
  counts: Record<string, number>;
  /** Descriptions of the day's first events. */
  lines: string[];
}

export interface FlowStanding {
  round: number;
  /** Set during a round: its trigger, and whether it only notifies a person. */
  current?: { readonly event: string; readonly isTelling: boolean } | undefined;
  /** Integer Unix ms. */
  nextAt?: number | undefined;
  /** Fingerprints of the knowledge graph, queue and notes at the last check. */
  marks: Record<string, string>;
  gaps: LoopGap[];
  /** Successful and total attempts, by action and by "action agent". Older attempts are discounted. */
  record: [key: string, good: number, all: number][];
  today: FlowDay;
  /** The most recent daily reports. */
  reports: string[];
  /** The latest events. `newsCount` is the total so far. */
  news: string[];
  newsCount: number;
  /** Messages that the workflow's `tell` has not delivered yet. */
  untold: string[];
}

/** The limits are small, so that a checkpoint usually fits into one message. */
const keptMax = { lines: 10, news: 10, reports: 7, untold: 200 } as const;

export function beginDay(date: string): FlowDay {
  return { date, rounds: 0, quietRounds: 0, spent: { cost: 0, tokens: 0, tasks: 0 }, counts: {}, lines: [] };
}

/** Adds an event to the daily report. With `isUrgent`, it is also sent immediately. */
export function noteNews(standing: FlowStanding, kind: string, text: string, isUrgent = false): void {
  const { counts, lines } = standing.today;
  const line = `${kind}: ${text}`.toWellFormed();
  counts[kind] = (counts[kind] ?? 0) + 1;
  if (lines.length < keptMax.lines) lines.push(line.slice(0, 120).toWellFormed());
  publish(standing, line, isUrgent);
}

export function closeDay(standing: FlowStanding, next: string): void {
  const { date, rounds, quietRounds, spent, counts, lines } = standing.today;
  const more = Object.values(counts).reduce((sum, count) => sum + count, 0) - lines.length;
  const facts = {
    rounds,
    'with nothing to do': quietRounds,
    ...counts,
    'still open': standing.gaps.length,
    ...spent,
  };
  const head = Object.entries(facts).map(([what, count]) => `${what} ${Number(count.toFixed(6))}`);
  const report = [
    `Report of ${date}: ${head.join(', ')}.`,
    ...lines,
    ...(more > 0 ? [`and ${more} more`] : []),
  ].join('\n');
  standing.reports = [...standing.reports, report].slice(-keptMax.reports);
  standing.today = beginDay(next);
  publish(standing, report, true);
}

function publish(standing: FlowStanding, text: string, isUrgent: boolean): void {
  standing.news = [...standing.news, text].slice(-keptMax.news);
  standing.newsCount += 1;
  if (!isUrgent) return;
  standing.untold.push(text);
  if (standing.untold.length > keptMax.untold) {
    standing.untold.splice(0, 2, 'Earlier news could not be delivered.');
  }
}
