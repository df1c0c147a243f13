/** Prints a timeline in a terminal. */

import type { MeshEvent } from '../../node/runtime/core/index.ts';
import { printableLine } from '../../protocol/formatting/printable.ts';
import { createDescriber, isRoutine, type TimelineEntry } from '../../protocol/timeline/index.ts';
import { block, coloured, type Line } from '../terminal/screen.ts';

export interface TimelineInit {
  /** Integer Unix ms that is shown as 0. */
  readonly startAtMs: number;
  readonly write: (line: Line) => void;
  readonly isColoured: boolean;
  /** The terminal width. Longer lines are truncated. @default no limit */
  readonly columns?: number | undefined;
  /** Omits the connections of agents, and deliveries. */
  readonly isBrief?: boolean | undefined;
  /** Selects the events that belong to this job's thread or space. */
  readonly isAboutJob?: (event: MeshEvent) => boolean;
  /** Returns a message's full text, which is shown below its line. */
  readonly textOf?: (message: string) => string | undefined;
}

export interface Timeline {
  /** Shows an event, once even if several nodes report it. */
  showEvent(event: MeshEvent): void;
  showEntry(entry: Omit<TimelineEntry, 'kind'>): void;
  /** Adds a line that does not come from an event. */
  say(who: string, what: string): void;
}

/** The minimum width for truncating lines. On a narrower screen the terminal wraps them. */
const capacityMin = 40;

export function createTimeline(init: TimelineInit): Timeline {
  const describe = createDescriber();
  const paint = (code: number, text: string): string =>
    init.isColoured ? `\u001b[${code}m${text}\u001b[0m` : text;
  const dim = (text: string): string => paint(2, text);
  const bold = (text: string): string => paint(1, text);
  const red = (text: string): string => paint(31, text);

  function showEntry({ atMs, who, what, detail, isFault }: Omit<TimelineEntry, 'kind'>): void {
    const seconds = `${((atMs - init.startAtMs) / 1_000).toFixed(2)} s`.padStart(9);
    const name = printableLine(who).padEnd(18);
    const capacity = (init.columns ?? Number.POSITIVE_INFINITY) - seconds.length - name.length - 3;
    const action = printableLine(what, Math.max(capacityMin, capacity));
    const reason = detail ? dim(` (${printableLine(detail)})`) : '';
    init.write(coloured(`${dim(seconds)}  ${bold(name)} ${isFault ? red(action) : action}${reason}`));
  }

  function showEvent(event: MeshEvent): void {
    // The describer learns names from the events of other jobs too.
    const entries = describe(event);
    if (init.isAboutJob?.(event) === false) return;

    for (const entry of entries) {
      if (init.isBrief && isRoutine(entry)) continue;
      showEntry(entry);
      const hasText = entry.kind === 'message' && event.type !== 'progress';
      const text = hasText && init.textOf?.(String(event.message));
      if (text) init.write(block(text, `${' '.repeat(11)}│ `));
    }
  }

  return { showEvent, showEntry, say: (who, what) => showEntry({ atMs: Date.now(), who, what }) };
}
