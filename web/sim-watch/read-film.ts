/** The parts of a film that have arrived, in the form in which the player looks things up. */
import { printable } from '../../protocol/formatting/printable.ts';
import type { FilmPart } from '../../sim/watch/index.ts';

/** Agents have written a film's texts. A hidden character, such as U+202E, would change how its row reads. */
export function parseParts(json: string): FilmPart[] {
  return JSON.parse(json, (_, value) => (typeof value === 'string' ? printable(value) : value));
}

export type Film = ReturnType<typeof readFilm>;

export function readFilm(parts: readonly FilmPart[]) {
  const frames = parts.filter((part) => part.type === 'frame');
  const totals = frames.flatMap(({ atMs, totals }) =>
    Object.entries(totals).map(([name, value]) => ({ name, atMs, value })),
  );
  /** Of each figure that single agents have, over the whole film: a colour means the same at any moment. */
  const ranges = new Map<string, { readonly low: number; readonly high: number }>();
  for (const [name, values] of frames.flatMap((frame) => Object.entries(frame.values))) {
    let { low = Number.POSITIVE_INFINITY, high = Number.NEGATIVE_INFINITY } = ranges.get(name) ?? {};
    for (const value of values) {
      low = Math.min(low, value ?? low);
      high = Math.max(high, value ?? high);
    }
    ranges.set(name, { low, high });
  }
  const valuesAt = (name: string, atMs: number) =>
    frames.findLast((frame) => frame.atMs <= atMs && Object.hasOwn(frame.values, name))?.values[name] ?? [];
  const called = parts.filter((part) => part.type === 'calls');
  return {
    /** By agent. */
    calls: Map.groupBy(
      called.flatMap(({ calls }) => calls),
      ({ agent }) => agent,
    ),
    omittedCallCount: called.reduce((sum, { omittedCount }) => sum + omittedCount, 0),
    head: parts.find((part) => part.type === 'head'),
    end: parts.find((part) => part.type === 'end'),
    frames,
    knownMs: frames.at(-1)?.atMs ?? 0,
    events: frames.flatMap((frame) => frame.events),
    leftOutCount: frames.reduce((sum, frame) => sum + frame.leftOutCount, 0),
    curves: Map.groupBy(totals, ({ name }) => name),
    ranges,
    valuesAt,
    /** Set if the dots are machines. */
    agentNames: frames.findLast(({ names }) => names)?.names,
    hasTimeline: frames.some(({ events }) => events.some(({ isTimeline }) => isTimeline)),
    faultsAt: (atMs: number) => frames.findLast((frame) => frame.atMs <= atMs)?.faults ?? {},
    downAt: (atMs: number) => frames.findLast((frame) => frame.atMs <= atMs)?.down ?? [],
    /** Each agent's value from 0, the lowest of the film, to 1. */
    sharesAt(name: string, atMs: number): readonly (number | undefined)[] {
      const { low = 0, high = 0 } = ranges.get(name) ?? {};
      const shareOf = (value: number) => (high === low ? 1 : (value - low) / (high - low));
      return valuesAt(name, atMs).map((value) => (value === null ? undefined : shareOf(value)));
    },
  };
}
