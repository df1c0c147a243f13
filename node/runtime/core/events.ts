/** The node's bounded, persistent event log. It feeds log output, timelines and the `why` command. */
import type { Clock, Store } from '../../../protocol/ports.ts';
import type { EventKind } from '../../permissions/index.ts';
import type { Turn } from './turn.ts';

/** One event. `kind` is a stable identifier that determines the other fields and who may read the event. */
export interface MeshEventBody {
  readonly kind: EventKind;
  readonly [fact: string]: unknown;
}

export interface MeshEvent extends MeshEventBody {
  /** Increases by one with each event on this node. */
  readonly seq: number;
  /** Integer Unix ms. */
  readonly atMs: number;
  /** Display name of the node. */
  readonly node: string;
}

export const eventsBucket = 'events';

export interface EventLogComponents {
  readonly store: Store;
  readonly turn: Turn;
  readonly clock: Pick<Clock, 'nowMs'>;
}

export interface EventLogInit {
  readonly nodeName: string;
  /** Maximum number of stored events; the oldest are deleted first. @default 20,000 */
  readonly eventsMax?: number | undefined;
}

/** The peer's internal listener, which receives every event. */
export interface EventListener {
  onEvent(event: MeshEvent): void;
}

export class EventLog {
  readonly #parts: EventLogComponents;
  readonly #nodeName: string;
  readonly #eventsMax: number;
  #own: EventListener | undefined;
  #watching: Set<(event: MeshEvent) => void> | undefined;
  #first: number;
  #seq: number;
  /** Events that are not committed yet. */
  #fresh: MeshEvent[] | undefined;

  constructor(parts: EventLogComponents, init: EventLogInit) {
    this.#parts = parts;
    this.#nodeName = init.nodeName;
    this.#eventsMax = init.eventsMax ?? 20_000;
    const { firstSeq, lastSeq } = readRange(parts.store);
    this.#first = firstSeq;
    this.#seq = lastSeq;
  }

  note(body: MeshEventBody): void {
    this.#seq += 1;
    const atMs = this.#parts.clock.nowMs();
    const event: MeshEvent = { seq: this.#seq, atMs, node: this.#nodeName, ...body };
    this.#keep(event);
    this.#parts.turn.persist(eventsBucket, keyOf(this.#seq), JSON.stringify(event));
    if (this.#seq - this.#first + 1 > this.#eventsMax) this.#dropOldest();
    this.#own?.onEvent(event);
    if (this.#watching !== undefined) for (const listener of this.#watching) listener(event);
  }

  /** Like `note`, for a frequent event that a crash may lose. The event costs no commit of its own. */
  noteUnhurried(body: MeshEventBody): void {
    this.#parts.turn.unhurried(() => this.note(body));
  }

  #keep(event: MeshEvent): void {
    if (this.#fresh !== undefined) return void this.#fresh.push(event);
    this.#fresh = [event];
    this.#parts.turn.afterCommit(() => {
      this.#fresh = undefined;
    });
  }

  #dropOldest(): void {
    const end = this.#first + Math.ceil(this.#eventsMax / 20);
    for (; this.#first < end; this.#first++) this.#parts.turn.persist(eventsBucket, keyOf(this.#first), null);
  }

  /** Deletes the events that are older. The last one stays, because it holds the sequence number. */
  dropBefore(beforeMs: number): void {
    while (this.#first < this.#seq && (this.since(0, 1)[0]?.atMs ?? beforeMs) < beforeMs) {
      this.#parts.turn.persist(eventsBucket, keyOf(this.#first++), null);
    }
  }

  get lastSeq(): number {
    return this.#seq;
  }

  /** Returns up to `limit` events whose `seq` is greater than `after`, oldest first. */
  since(after: number, limit: number): readonly MeshEvent[] {
    const from = Math.max(this.#first, after + 1);
    const rows = this.#parts.store.scan(eventsBucket, keyOf(from), '', limit);
    const stored = rows.map((row) => JSON.parse(row.value as string) as MeshEvent);
    const known = stored.at(-1)?.seq ?? 0;
    const rest = (this.#fresh ?? []).filter((event) => event.seq > known && event.seq >= from);
    return [...stored, ...rest].slice(0, limit);
  }

  /** Subscribes to future events. Returns a function that unsubscribes. */
  watch(listener: (event: MeshEvent) => void): () => void {
    this.#watching ??= new Set();
    this.#watching.add(listener);
    return () => this.#watching?.delete(listener);
  }

  /** Sets the single permanent listener, which is called before the `watch` subscribers. */
  serve(listener: EventListener): void {
    this.#own = listener;
  }
}

/** Returns the first and last stored sequence numbers, or 1 and 0 if the log is empty. */
function readRange(store: Store): { firstSeq: number; lastSeq: number } {
  const keys = store.scan(eventsBucket, '', '', Number.MAX_SAFE_INTEGER).map((row) => Number(row.key));
  return { firstSeq: keys[0] ?? 1, lastSeq: keys.at(-1) ?? 0 };
}

function keyOf(seq: number): string {
  return String(seq).padStart(14, '0');
}
