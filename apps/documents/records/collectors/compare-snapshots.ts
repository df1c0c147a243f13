/** Compares a command's output that describes a state, as `kubectl describe` does, with its earlier outputs. */
import { isInWindow, type SourceReply, type TimeWindow } from '../../../../protocol/sources/index.ts';
import { findingsMax } from './collect-changes.ts';
import { failureMark } from './compare-templates.ts';

export interface Snapshot {
  readonly at: number;
  readonly text: string;
}

/** The earlier snapshots that show which lines are stable. */
const pastCount = 3;
// The numbers were chosen on the tuning cases of `bench incidents`.
const scores = { added: 9, removed: 8, failureBonus: 5, unstableFactor: 0.3 } as const;

const timestamp = /(?:\w{3}, )?\d\d? \w{3} \d{4}|\d{4}-\d\d-\d\dT?|\d\d:\d\d:\d\d\S*/g;
const setting = /^\d{1,5}(?:[KMGT]i?B?)?$/;

/** A line without its times, ages and generated names. Short integers stay, because they are ports, limits and counts. */
function toStateLine(line: string): string {
  const tokens = line.replaceAll(timestamp, ' ').match(/[\p{L}\d][\p{L}\d_.-]*/gu) ?? [];
  return tokens.filter((token) => !/\d/.test(token) || setting.test(token)).join(' ');
}

/** The lines of a snapshot, by what remains of them in a comparison. */
export function listStateLines({ text }: Pick<Snapshot, 'text'>) {
  const lines = text
    .split('\n')
    .map((line, at) => ({ text: line.trim().replaceAll(/\s+/g, ' '), line: at + 1 }));
  const byState = new Map(lines.map((one) => [toStateLine(one.text), one]));
  byState.delete('');
  return byState;
}

/** `snapshots` are in the order of time. */
export function compareSnapshots(
  file: string,
  snapshots: readonly Snapshot[],
  window: TimeWindow,
): SourceReply {
  const past = snapshots
    .filter(({ at }) => at < (window.since ?? -Infinity))
    .slice(-pastCount)
    .map(listStateLines);
  const inside = snapshots.filter(({ at }) => isInWindow(at, window));
  const notices: string[] = [];
  if (past.length === 0) {
    const [first] = inside.splice(0, 1);
    const base = first === undefined ? 'nothing was compared' : 'it was compared with the first one inside';
    notices.push(`${file}: there is no snapshot from before the window, so ${base}.`);
    if (first === undefined) return { records: [], notices };
    past.push(listStateLines(first));
  }

  const isStable = (state: string) => past.every((lines) => lines.has(state));
  const labelOf = (state: string) => state.split(/[ -]/, 2).join(' ').replace(/ \d+$/, '');
  const unstable = new Set(
    past.flatMap((lines) => [...lines.keys()].filter((one) => !isStable(one)).map(labelOf)),
  );
  const found = new Map<string, SourceReply['records'][number]>();

  for (const snapshot of inside.toReversed()) {
    const lines = listStateLines(snapshot);
    const { at } = snapshot;
    for (const [state, line] of lines) {
      if (past.some((earlier) => earlier.has(state))) continue;
      const score = failureMark.test(state)
        ? scores.added + scores.failureBonus
        : scores.added * (unstable.has(labelOf(state)) ? scores.unstableFactor : 1);
      found.set(state, { ...line, file, at, isLog: true, change: 'New line', score });
    }
    for (const [state, { text }] of past.at(-1)!)
      if (isStable(state) && !lines.has(state))
        found.set(state, { text, file, at, isLog: true, change: 'Vanished line', score: scores.removed });
  }
  return { records: [...found.values()].sort((a, b) => b.score! - a.score!).slice(0, findingsMax), notices };
}
