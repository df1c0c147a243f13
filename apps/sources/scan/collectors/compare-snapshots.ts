/** Compares a command's output that describes a state, as `kubectl describe` does, with its earlier outputs. */
import { countOf } from '../../../../protocol/formatting/count-of.ts';
import {
  failureMark,
  type Gap,
  isInWindow,
  type SourceRecord,
  type TimeWindow,
} from '../../../../protocol/sources/index.ts';
import type { Found } from '../scan-inputs.ts';
import { findingsMax } from './collect-changes.ts';
import {
  countChanges,
  type Edit,
  isCounterEdit,
  listEdits,
  rateGauges,
  type StateLine,
  splitState,
  timestamp,
} from './compare-state-values.ts';

export interface Snapshot {
  readonly at: number;
  readonly text: string;
}

/** The earlier snapshots that show which lines are stable. */
export const pastCount = 3;
// The numbers were chosen on 149 Boutique cases of Cloud-OpsBench. An edited setting is more often a cause than an error is.
const scores = {
  changed: 16,
  failure: 14,
  added: 9,
  removed: 8,
  unstable: 3,
  value: 10,
  drift: 0.05,
} as const;
const driftLinesMax = 5;

const setting = /^\d{1,5}(?:[KMGT]i?B?)?$/;

/** A line without its times, ages and generated names. Short integers stay, because they are ports, limits and counts. */
function toStateLine(line: string): string {
  const tokens = line.replaceAll(timestamp, ' ').match(/[\p{L}\d][\p{L}\d_.-]*/gu) ?? [];
  return tokens.filter((token) => !/\d/.test(token) || setting.test(token)).join(' ');
}

const firstWordOf = (state: string) => state.split(' ', 1)[0]!;

/** The lines of a snapshot, by what remains of them in a comparison. */
export function listStateLines({ text }: Pick<Snapshot, 'text'>) {
  const byState = new Map(splitState(text).map((line) => [toStateLine(line.text), line]));
  byState.delete('');
  return byState;
}

/** `snapshots` are in the order of time. */
export function compareSnapshots(file: string, snapshots: readonly Snapshot[], window: TimeWindow): Found {
  const before = snapshots.filter(({ at }) => at < (window.since ?? -Infinity)).slice(-pastCount);
  const inside = snapshots.filter(({ at }) => isInWindow(at, window));
  const gaps: Gap[] = [];
  if (before.length === 0) {
    const [first] = inside.splice(0, 1);
    const base = first === undefined ? 'nothing was compared' : 'it was compared with the first one inside';
    gaps.push({
      severity: 'cut',
      text: `${file}: there is no snapshot from before the window, so ${base}.`,
    });
    if (first === undefined) return { records: [], read: [], gaps };
    before.push(first);
  }

  const past = before.map(listStateLines);
  const isStable = (state: string) => past.every((lines) => lines.has(state));
  const labelOf = (state: string) => state.split(/[ -]/, 2).join(' ').replace(/ \d+$/, '');
  const unstable = new Set(
    past.flatMap((lines) => [...lines.keys()].filter((key) => !isStable(key)).map(labelOf)),
  );
  const recordsByState = new Map<string, Found['records'][number]>();

  // Without a past, a failure that was there from the start would never be reported.
  for (const [state, { text, line }] of isInWindow(before[0]!.at, window) ? past[0]! : []) {
    if (!failureMark.test(state)) continue;
    const change = 'Failure in the window, with no earlier state to compare';
    recordsByState.set(state, {
      file,
      at: before[0]!.at,
      isLog: true,
      line,
      text,
      change,
      score: scores.added,
    });
  }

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
        // One snapshot does not show whether a number is a setting or a counter.
        const mayDrift = before.length === 1 && isCounterEdit(old, { text, line });
        recordsByState.set(state, {
          ...place,
          line,
          text: `${text}\nwas: ${old.text}`,
          change: 'Changed line',
          score: mayDrift ? 2 * scores.drift : scores.changed,
        });
        continue;
      }
      const usual = unstable.has(labelOf(state)) ? scores.unstable : scores.added;
      recordsByState.set(state, {
        ...place,
        line,
        text,
        change: 'New line',
        score: isFailure ? scores.failure : usual,
      });
    }
    for (const [state, { text }] of [...byFirstWord.values()].flat()) {
      recordsByState.set(state, { ...place, text, change: 'Vanished line', score: scores.removed });
    }
  }

  rescoreGauges(before, inside, recordsByState);
  const values = listValueChanges(before, inside, [...recordsByState.values()]).map((change) => ({
    ...change,
    file,
    isLog: true,
  }));
  const records = [...recordsByState.values(), ...values].sort((a, b) => b.score! - a.score!);
  const rest = records.splice(findingsMax);
  if (rest.length > 0) {
    gaps.push({
      severity: 'assumed',
      text: `${file}: it shows the first ${findingsMax} of ${findingsMax + rest.length} changes.`,
    });
  }
  return { records, read: [{ name: file }], gaps };
}

/** A gauge ranks by how far it has moved since the window began, unlike a setting, of which any change counts. */
function rescoreGauges(
  before: readonly Snapshot[],
  inside: readonly Snapshot[],
  found: Map<string, SourceRecord>,
): void {
  const past = before.map(({ text }) => splitState(text));
  const rate = rateGauges(past.slice(1).map((lines, at) => listEdits(past[at]!, lines)));

  for (const { text } of inside.filter((snapshot) => snapshot.text.includes('%'))) {
    for (const edit of listEdits(past.at(-1)!, splitState(text))) {
      const move = rate(edit);
      if (move === undefined) continue;
      const state = toStateLine(edit.now!.text);
      const record = found.get(state);
      const score = Math.max(scores.changed * move, 2 * scores.drift);
      if (record !== undefined) {
        found.set(state, { ...record, text: show(edit), change: 'Changed line', score });
      }
    }
  }
}

const show = ({ now, old }: Edit) => (now && old ? `${now.text}\nwas: ${old.text}` : (now ?? old)!.text);

/** The changes that `found` lacks, such as those of versions, addresses and amounts. */
function listValueChanges(
  before: readonly Snapshot[],
  inside: readonly Snapshot[],
  found: readonly SourceRecord[],
): SourceRecord[] {
  const states = [...before, ...inside].map(({ text }) => splitState(text));
  const steps = states.slice(1).map((lines, at) => listEdits(states[at]!, lines));
  // With a short past, the window itself must show what always changes.
  const ownCount = before.length < pastCount ? 1 : 0;
  const lessons = ownCount > 0 ? steps : steps.slice(0, pastCount - 1);
  const count = countChanges(lessons);
  const shown = new Set(found.flatMap(({ text }) => text.split('\nwas: ')));
  const rate = rateGauges(steps.slice(0, before.length - 1));
  const withoutTimes = ({ text }: StateLine) => text.replaceAll(timestamp, '');
  const isSteady = (edit: Edit) =>
    edit.now && edit.old && count(edit) <= ownCount && withoutTimes(edit.now) !== withoutTimes(edit.old);
  const records: SourceRecord[] = [];
  let drift: SourceRecord | undefined;

  for (const [position, { at }] of inside.entries()) {
    const edits = steps[before.length - 1 + position]!.filter(
      ({ now, old }) => !shown.has((now ?? old)!.text),
    );
    const { always = [], other = [] } = Object.groupBy(edits, (edit) =>
      count(edit) >= Math.max(2, 0.8 * lessons.length) ? 'always' : 'other',
    );
    // Where much changes anyway, as when pods are replaced, one more value says little.
    const restlessCount = always.length + other.filter((edit) => !isSteady(edit)).length;
    const score = scores.value / Math.min(other.length, 1 + restlessCount);
    for (const edit of other) {
      const { now, old } = edit;
      const presentChange = old ? 'Changed' : 'New';
      // Owners that report one kind of change share its score. A routine new address must not halve the score of a lost
      // address.
      const change = `${old && !now ? 'Vanished' : presentChange} value`;
      records.push({
        text: show(edit),
        line: now?.line,
        at,
        change,
        score: Math.max(isSteady(edit) ? score * (rate(edit) ?? 1) : 0, 2 * scores.drift),
      });
    }
    if (always.length === 0) continue;
    const change = `Drift: values that always change, in ${countOf(always.length, 'line')}`;
    drift = { text: always.slice(0, driftLinesMax).map(show).join('\n'), at, change, score: scores.drift };
  }
  return drift === undefined ? records : [...records, drift];
}
