/**
 * Persists undelivered messages with few writes. All messages from one event-loop turn share a row (a group). A small
 * second row lists the positions removed since then. Both rows are deleted when the group is empty.
 *
 * Writing, syncing and deleting one row per message would cost three times as much as signing the message.
 */
import { CompactMap } from '../../../protocol/collections/compact-map.ts';
import { mailBucket } from '../../../protocol/delivery/saved-mail.ts';
import type { PeerCore } from '../core/index.ts';

/** Key prefixes of group rows and removal rows. Both keys end in the group's increasing number. */
const groupPrefix = 'group-';
const marksPrefix = 'marks-';
/** A group is compacted when less than this fraction of its bytes is still undelivered, to free disk space. */
const rewriteShare = 0.25;
const rewriteBytesMin = 64 * 1024;

interface Item {
  readonly index: number;
  /** Length of the value in UTF-16 code units. The value itself is on disk and in the delivery state machine. */
  readonly length: number;
}

interface Group {
  readonly name: string;
  readonly items: Map<string, Item>;
  bytes: number;
  bytesLeft: number;
  /** Positions of the messages removed since the group was written. */
  readonly gone: number[];
}

export class MailLog {
  readonly #core: PeerCore;
  readonly #groupOf = new CompactMap<string, Group>();
  readonly #arriving = new CompactMap<string, string>();
  /** Groups from which a message was removed in this turn. */
  #touched: Set<Group> | undefined;
  #number = 0;
  #isGatherDue = false;

  constructor(core: PeerCore) {
    this.#core = core;
  }

  /** Persists a message in this turn's commit. */
  put(key: string, value: string): void {
    if (this.#groupOf.has(key)) this.remove(key);
    this.#arriving.set(key, value);
    this.#scheduleGather();
  }

  remove(key: string): void {
    // The message was added in this same turn, so nothing was written yet.
    if (this.#arriving.delete(key)) return;
    const group = this.#groupOf.get(key);
    if (group === undefined) return;
    const item = group.items.get(key)!;
    this.#groupOf.delete(key);
    group.items.delete(key);
    group.bytesLeft -= item.length;
    group.gone.push(item.index);
    this.#touched ??= new Set();
    this.#touched.add(group);
    this.#scheduleGather();
  }

  /** Rewrites the groups that still contain removed messages. Call it between commits. */
  dropRemoved(): void {
    for (const group of new Set(this.#groupOf.values())) if (group.gone.length > 0) this.#replace(group);
    this.#scheduleGather();
  }

  #scheduleGather(): void {
    if (this.#isGatherDue) return;
    this.#isGatherDue = true;
    this.#core.turn.beforeCommit(() => this.#gather());
  }

  #gather(): void {
    this.#isGatherDue = false;
    for (const group of this.#touched ?? []) this.#settle(group);
    this.#touched = undefined;
    if (this.#arriving.size > 0) this.#writeGroup();
  }

  #settle(group: Group): void {
    if (group.items.size > 0 && !isWorthRewriting(group)) {
      this.#core.turn.persist(mailBucket, marksPrefix + group.name, group.gone.join(' '));
      return;
    }
    this.#replace(group);
  }

  #replace(group: Group): void {
    if (group.items.size > 0) this.#moveOut(group);
    this.#core.turn.persist(mailBucket, groupPrefix + group.name, null);
    this.#core.turn.persist(mailBucket, marksPrefix + group.name, null);
  }

  /** Moves the remaining messages of a mostly empty group into this turn's new group. */
  #moveOut(group: Group): void {
    const row = this.#core.store.get(mailBucket, groupPrefix + group.name) as string;
    for (const [key, value] of decodeGroup(row)) {
      if (!group.items.has(key)) continue;
      this.#groupOf.delete(key);
      this.#arriving.set(key, value);
    }
  }

  #writeGroup(): void {
    const name = String(++this.#number).padStart(12, '0');
    this.#core.turn.persist(mailBucket, groupPrefix + name, encodeGroup(this.#arriving));
    this.#adopt(name, [...this.#arriving], []);
    this.#arriving.clear();
  }

  #adopt(name: string, rows: readonly (readonly [string, string])[], gone: readonly number[]): void {
    const left = new Set(gone);
    const items = new Map<string, Item>();
    const group: Group = { name, items, bytes: 0, bytesLeft: 0, gone: [...gone] };
    for (const [index, [key, { length }]] of rows.entries()) {
      group.bytes += length;
      if (left.has(index)) continue;
      group.bytesLeft += length;
      items.set(key, { index, length });
      this.#groupOf.set(key, group);
    }
  }

  /** Loads the messages stored by the previous run. Call it before `put`. */
  load(): readonly { readonly key: string; readonly value: string }[] {
    const stored = this.#core.store.scan(mailBucket, '', '', Number.MAX_SAFE_INTEGER);
    const rows = new Map(stored.map((row) => [row.key, row.value as string] as const));
    const found: { key: string; value: string }[] = [];
    for (const [row, text] of rows) {
      if (!row.startsWith(groupPrefix)) continue;
      const name = row.slice(groupPrefix.length);
      this.#number = Math.max(this.#number, Number(name));
      const marks = rows.get(marksPrefix + name);
      const gone = marks === undefined ? [] : marks.split(' ').map(Number);
      const items = decodeGroup(text);
      this.#adopt(name, items, gone);
      for (const [index, [key, value]] of items.entries()) {
        if (!gone.includes(index)) found.push({ key, value });
      }
    }
    return found;
  }
}

function isWorthRewriting(group: Group): boolean {
  return group.bytes > rewriteBytesMin && group.bytesLeft < group.bytes * rewriteShare;
}

/**
 * A value is two lines: JSON metadata and the message's JSON text. Neither contains a newline, so no escaping is
 * needed.
 */
function encodeGroup(rows: ReadonlyMap<string, string>): string {
  let text = '';
  for (const [key, value] of rows) text += `${key}\n${value}\n`;
  return text;
}

function decodeGroup(text: string): readonly (readonly [string, string])[] {
  const lines = text.split('\n');
  const rows: [string, string][] = [];
  for (let at = 0; at + 2 < lines.length; at += 3) {
    rows.push([lines[at]!, `${lines[at + 1]}\n${lines[at + 2]}`]);
  }
  return rows;
}
