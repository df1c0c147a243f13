/** The latest events, newest first. */
import { h } from 'preact';

const shownMax = 50;

/** `events` are oldest first. */
export function EventList({
  events,
  formatTime = (atMs) => `${(atMs / 1_000).toFixed(3)} s`,
}: {
  readonly events: readonly {
    readonly atMs: number;
    readonly text: string;
    readonly isFault?: boolean | undefined;
  }[];
  readonly formatTime?: (atMs: number) => string;
}) {
  const rows = events.slice(-shownMax).reverse();
  return h(
    'ol',
    { class: 'events', tabIndex: 0, 'aria-label': 'Latest events' },
    rows.length === 0 && h('li', null, 'No messages yet.'),
    rows.map(({ atMs, text, isFault }) =>
      h(
        'li',
        null,
        h('small', null, formatTime(atMs)),
        h('bdi', { class: isFault ? 'failed' : undefined }, text),
      ),
    ),
  );
}
