/**
 * The sources and offers that do not fit into a machine's entry. They form a second signed record with the same `seq`,
 * which is too large for gossipsub and spreads by anti-entropy alone.
 */
import { type RecordForm, sealRecord } from '../../../discovery/signed-record.ts';
import type { NodeId } from '../../../protocol/brand.ts';
import { toBase64Url } from '../../../protocol/bytes.ts';
import { longJsonSizes } from '../../../protocol/json.ts';
import type { RosterComponents } from './roster-components.ts';
import { entryForm, overflowBytesMax, type RosterEntry } from './roster-entry.ts';
import { RosterSync } from './roster-sync.ts';
import { RosterTable } from './roster-table.ts';

const bucket = 'roster-overflow-1';
const form: RecordForm<RosterEntry> = {
  ...entryForm,
  domain: 'amp/1/machine-overflow',
  bytesMax: overflowBytesMax,
  jsonSizes: longJsonSizes,
};

export class RosterOverflow {
  readonly #parts: RosterComponents;
  readonly #table: RosterTable;
  readonly sync: RosterSync;

  constructor(parts: RosterComponents) {
    this.#parts = parts;
    this.#table = new RosterTable(parts.core, parts.tokens, { bucket, form });
    const admit = (text: string) => typeof this.#table.add(text) === 'object';
    this.sync = new RosterSync(parts.core, this.#table, admit, true);
  }

  /** The latest that has arrived, which may belong to an earlier version of the entry. */
  of({ node, isCut }: RosterEntry): RosterEntry | undefined {
    return isCut ? this.#table.entries.get(node as NodeId)?.body : undefined;
  }

  /** Whether the entry and its overflow together list everything. */
  completes(entry: RosterEntry): boolean {
    const rest = this.of(entry);
    return !entry.isCut || (rest?.seq === entry.seq && !rest.isCut);
  }

  publish(body: Omit<RosterEntry, 'sig'>): void {
    const { keys, self } = this.#parts.core;
    this.#table.add(toBase64Url(sealRecord(form, body, keys, self).bytes));
    this.sync.spread();
  }

  greet(node: NodeId): void {
    if (this.#table.entries.size > 0) this.sync.offer(node);
  }

  sweep(): void {
    this.#table.sweep();
    if (this.#table.entries.size > 0) this.sync.offerToSome();
  }
}
