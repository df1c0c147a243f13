/** Streams events as server-sent events with backpressure. A slow reader catches up from the event log on disk. */
import type { Writable } from 'node:stream';
import type { EventLog, MeshEvent } from '../runtime/core/index.ts';

const pageEvents = 200;

export interface EventStreamInit {
  /** Up to `limit` stored events after this sequence number are sent first, followed by all new events. */
  readonly since: number;
  readonly limit: number;
  readonly isShown: (event: MeshEvent) => boolean;
  readonly present?: (event: MeshEvent) => MeshEvent;
}

export function streamEvents(
  events: Pick<EventLog, 'since' | 'watch' | 'lastSeq'>,
  to: Writable,
  init: EventStreamInit,
): void {
  const lastOld = events.lastSeq;
  let sent = (events.since(init.since, 1)[0]?.seq ?? lastOld + 1) - 1;
  const lastWanted = sent + init.limit;
  const hasCapacity = () => !to.writableNeedDrain && !to.writableEnded && !to.destroyed;
  const write = (event: MeshEvent) => to.write(`id: ${event.seq}\ndata: ${JSON.stringify(event)}\n\n`);

  function send(event: MeshEvent): void {
    const { seq, atMs, node } = event;
    if (seq <= sent || !hasCapacity()) return;
    if (seq > sent + 1) write({ kind: 'events-missed', count: seq - sent - 1, seq: seq - 1, atMs, node });
    if (init.isShown(event)) write(init.present?.(event) ?? event);
    sent = seq >= lastWanted ? Math.max(seq, lastOld) : seq;
  }

  function catchUp(): void {
    while (hasCapacity()) {
      const page = events.since(sent, pageEvents);
      if (page.length === 0) return;
      for (const event of page) send(event);
    }
  }

  to.on('drain', catchUp);
  to.on(
    'close',
    events.watch((event) => (event.seq === sent + 1 ? send(event) : catchUp())),
  );
  catchUp();
}
