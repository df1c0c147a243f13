/** Compares a command's output that describes a state, as `kubectl describe` does, with its earlier outputs. */

import { failureMark, type Gap, isInWindow, type TimeWindow } from '../../../../protocol/sources/index.ts';
import type { Found } from '../scan-inputs.ts';
import { findingsMax } from './collect-changes.ts';

export interface Snapshot {
  readonly at: number;
  readonly text: string;
}

/** The earlier snapshots that show which lines are stable. */
const pastCount = 3;
// The numbers were chosen on the tuning cases of `bench incidents`. An edited setting is more often a cause than an error is.
const scores = { changed: 16, failure: 14, added: 9, removed: 8, unstable: 3 } as const;

const timestamp = /(?:\w{3}, )?\d\d? \w{3} \d{4}|\d{4}-\d\d-\d\dT?|\d\d:\d\d:\d\d\S*/g;
const setting = /^\d{1,5}(?:[KMGT]i?B?)?$/;

/** A line without its times, ages and generated names. Short integers stay, because they are ports, limits and counts. */
function toStateLine(line: string): string {
  const tokens = line.replaceAll(timestamp, ' ').match(/[\p{L}\d][\p{L}\d_.-]*/gu) ?? [];
  return tokens.filter((token) => !/\d/.test(token) || setting.test(token)).join(' ');
}

const firstWordOf = (state: string) => state.split(' ', 1)[0]!;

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
export function compareSnapshots(file: string, snapshots: readonly Snapshot[], window: TimeWindow): Found {
  const past = snapshots
    .filter(({ at }) => at < (window.since ?? -Infinity))
    .slice(-pastCount)
    .map(listStateLines);
  const inside = snapshots.filter(({ at }) => isInWindow(at, window));
  const gaps: Gap[] = [];
  if (past.length === 0) {
    const [first] = inside.splice(0, 1);
    const base = first === undefined ? 'nothing was compared' : 'it was compared with the first one inside';
    gaps.push({
      severity: 'assumed',
      text: `${file}: there is no snapshot from before the window, so ${base}.`,
    });
    if (first === undefined) return { records: [], read: [], gaps };
    past.push(listStateLines(first));
  }

  const isStable = (state: string) => past.every((lines) => lines.has(state));
  const labelOf = (state: string) => state.split(/[ -]/, 2).join(' ').replace(/ \d+$/, '');
  const unstable = new Set(
    past.flatMap((lines) => [...lines.keys()].filter((one) => !isStable(one)).map(labelOf)),
  );
  const found = new Map<string, Found['records'][number]>();

  for (const snapshot of inside.toReversed()) {
    const lines = listStateLines(snapshot);
    const { at } = snapshot;
    const vanished = [...past.at(-1)!].filter(([state]) => isStable(state) && !lines.has(state));
    const byFirstWord = Map.groupBy(vanished, ([state]) => firstWordOf(state));
    const place = { file, at, isLog: true };

    for (const [state, { text, line }] of lines) {
      if (past.some((earlier) => earlier.has(state))) continue;
      const isFailure = failureMark.test(state);
      const [, old] = (isFailure ? undefined : byFirstWord.get(firstWordOf(state))?.shift()) ?? [];
      if (old !== undefined) {
        found.set(state, {
          ...place,
          line,
          text: `${text}\nwas: ${old.text}`,
          change: 'Changed line',
          score: scores.changed,
        });
        continue;
      }
      const usual = unstable.has(labelOf(state)) ? scores.unstable : scores.added;
      found.set(state, {
        ...place,
        line,
        text,
        change: 'New line',
        score: isFailure ? scores.failure : usual,
      });
    }
    for (const [state, { text }] of [...byFirstWord.values()].flat())
      found.set(state, { ...place, text, change: 'Vanished line', score: scores.removed });
  }
  return {
    records: [...found.values()].sort((a, b) => b.score! - a.score!).slice(0, findingsMax),
    read: [{ name: file }],
    gaps,
  };
}
