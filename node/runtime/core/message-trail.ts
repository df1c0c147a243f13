/**
 * Records which messages local agents sent and received, with their causal references, so that the `why` command can
 * trace a result back to its causes. The trail is bounded and lives only on disk, one row per commit.
 */

import type { Envelope } from '../../../protocol/messages.ts';
import { isOnTopic } from '../../../protocol/own-marks.ts';
import type { Clock, Store } from '../../../protocol/ports.ts';
import { describeMessage } from './describe-message.ts';
import type { MeshEvent } from './events.ts';
import type { PrivateSpaces } from './private-spaces.ts';
import type { Turn } from './turn.ts';

export const trailBucket = 'trail';

export interface MessageTrailComponents {
  readonly store: Store;
  readonly turn: Turn;
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly privateSpaces: PrivateSpaces;
}

export interface MessageTrailInit {
  readonly nodeName: string;
  /** Maximum number of recorded messages. The oldest are deleted a row at a time. 0 disables recording. */
  readonly messagesMax: number;
}

type TrailListener = (envelope: Envelope, way: 'sent' | 'received') => void;

const aboutMax = 1_000;
/** How many of the oldest rows one scan finds. */
const oldestMax = 32;

export class MessageTrail {
  readonly #parts: MessageTrailComponents;
  readonly #init: MessageTrailInit;
  /** Keys of the rows that are deleted next. A key holds the sequence numbers of its first and last message. */
  #oldestKeys: string[] = [];
  /** The sequence number of the last deleted message. */
  #droppedSeq = 0;
  #seq = 0;
  #gathered: MeshEvent[] = [];
  #isInNextCommit = false;
  #lastSeen = '';
  #watching: Set<TrailListener> | undefined;

  constructor(parts: MessageTrailComponents, init: MessageTrailInit) {
    this.#parts = parts;
    this.#init = init;
    const rows = this.#parts.store.scan(trailBucket, '', '', Number.MAX_SAFE_INTEGER);
    if (rows.length === 0) return;
    this.#droppedSeq = Number.parseInt(rows[0]!.key, 10) - 1;
    this.#seq = lastSeqOf(rows.at(-1)!.key);
  }

  saw(envelope: Envelope, way: 'sent' | 'received'): void {
    // A message for several local agents is reported once per agent, consecutively.
    const identity = `${envelope.from} ${envelope.id}`;
    if ((this.#init.messagesMax === 0 && this.#watching === undefined) || identity === this.#lastSeen) return;
    this.#lastSeen = identity;
    if (this.#watching !== undefined) for (const listener of this.#watching) listener(envelope, way);
    this.#gather(envelope, { way });
  }

  /** The listeners get each message of a job's record. The trail holds only the ids by which `why` is asked. */
  sawRecord(record: Envelope, messages: readonly Envelope[]): void {
    for (const listener of this.#watching ?? []) for (const message of messages) listener(message, 'sent');
    const recorded = messages
      .filter((message) => 'meets' in message || message.type === 'broadcast')
      .map(({ id }) => id);
    this.#gather(record, { way: 'sent', recorded });
  }

  #gather(envelope: Envelope, more: { readonly way: string; readonly recorded?: readonly string[] }): void {
    if (this.#init.messagesMax === 0) return;
    if (isOnTopic(envelope)) {
      this.#parts.turn.beforeLaterCommit(this.#write);
    } else if (!this.#isInNextCommit) {
      this.#isInNextCommit = true;
      this.#parts.turn.beforeCommit(this.#write);
    }

    this.#seq += 1;
    const facts = this.#parts.privateSpaces.redact(describeMessage(envelope), envelope);
    this.#gathered.push({
      seq: this.#seq,
      atMs: this.#parts.clock.nowMs(),
      node: this.#init.nodeName,
      kind: 'message',
      ...more,
      ...facts,
      to: envelope.to,
    });
  }

  /** Subscribes to future messages. Returns a function that unsubscribes. */
  watch(listener: TrailListener): () => void {
    this.#watching ??= new Set();
    this.#watching.add(listener);
    return () => this.#watching?.delete(listener);
  }

  readonly #write = (): void => {
    this.#isInNextCommit = false;
    if (this.#gathered.length === 0) return;

    const key = `${padded(this.#gathered[0]!.seq)}-${padded(this.#seq)}`;
    this.#parts.turn.persist(trailBucket, key, JSON.stringify(this.#gathered));
    this.#gathered = [];
    // The new row is not committed yet, so it is never found as the oldest.
    while (this.#seq - this.#droppedSeq > this.#init.messagesMax && this.#findOldest()) this.#dropOldest();
  };

  /** Deletes the messages that are older. */
  dropBefore(beforeMs: number): void {
    this.#parts.turn.flush();
    for (let key = this.#findOldest(); key !== undefined; key = this.#findOldest()) {
      const row = this.#parts.store.get(trailBucket, key);
      if (row !== undefined && (JSON.parse(row as string) as MeshEvent[]).at(-1)!.atMs >= beforeMs) return;
      this.#dropOldest();
    }
  }

  #findOldest(): string | undefined {
    if (this.#oldestKeys.length === 0) {
      this.#oldestKeys = this.#parts.store
        .scan(trailBucket, padded(this.#droppedSeq + 1), '', oldestMax)
        .map(({ key }) => key);
    }
    return this.#oldestKeys[0];
  }

  #dropOldest(): void {
    const key = this.#oldestKeys.shift()!;
    this.#parts.turn.persist(trailBucket, key, null);
    this.#droppedSeq = lastSeqOf(key);
  }

  /**
   * Returns up to `aboutMax` messages that match these message, task or thread ids, including their known causes. Scans
   * the whole trail, so it is meant for interactive use only.
   */
  about(ids: readonly string[]): readonly MeshEvent[] {
    this.#parts.turn.flush();
    const all = this.#parts.store
      .scan(trailBucket, '', '', Number.MAX_SAFE_INTEGER)
      .flatMap((row) => JSON.parse(row.value as string) as MeshEvent[]);
    const byName = indexByName(all);
    const found = new Set<MeshEvent>();
    const wanted = [...new Set(ids)];
    const asked = new Set(wanted);
    for (let at = 0; at < wanted.length && found.size < aboutMax; at += 1) {
      for (const event of byName.get(wanted[at]!) ?? []) {
        found.add(event);
        for (const id of [...causeIdsOf(event), event.task]) {
          if (typeof id !== 'string' || asked.has(id)) continue;
          asked.add(id);
          wanted.push(id);
        }
      }
    }
    return [...found].slice(0, aboutMax);
  }
}

/** Indexes messages by their own id, their task id and their thread id. */
function indexByName(events: readonly MeshEvent[]): ReadonlyMap<string, readonly MeshEvent[]> {
  const byName = new Map<string, MeshEvent[]>();
  for (const event of events) {
    for (const name of new Set([event.message, event.task, event.thread, event.recorded].flat())) {
      if (typeof name !== 'string') continue;
      const known = byName.get(name) ?? [];
      byName.set(name, known);
      known.push(event);
    }
  }
  return byName;
}

/** Ids of messages that a message names as its causes. */
export function causeIdsOf(event: MeshEvent): readonly string[] {
  const named = [event.concern, event.supersedes, event.of, event.parent];
  const references = (event.references as readonly unknown[] | undefined) ?? [];
  return [...named, ...references].filter((id): id is string => typeof id === 'string');
}

function padded(seq: number): string {
  return String(seq).padStart(14, '0');
}

function lastSeqOf(key: string): number {
  return Number(key.slice(key.indexOf('-') + 1));
}
