/** Remembers which machines have shared models, because their ledgers still count when they are offline or share no more. */

import type { NodeId } from '../../protocol/brand.ts';
import { dayOf } from '../../protocol/models/usage-report.ts';
import type { Store } from '../../protocol/ports.ts';
import type { CatalogEntry } from './catalog.ts';

interface Sighting {
  readonly machine: string;
  readonly day: string;
}

const bucket = 'serving-nodes-1';

export class ServingNodes {
  readonly #store: Store;
  readonly #seen = new Map<NodeId, Sighting>();
  #noted: readonly CatalogEntry[] | undefined;

  constructor(store: Store) {
    this.#store = store;
    for (const { key, value } of store.scan(bucket, '', '', Number.MAX_SAFE_INTEGER)) {
      this.#seen.set(key as NodeId, JSON.parse(value as string));
    }
  }

  /** Writes once a day for each machine. */
  note(entries: readonly CatalogEntry[], nowMs: number): void {
    if (entries === this.#noted) return;
    this.#noted = entries;

    const day = dayOf(nowMs);
    for (const { node, machine } of entries) {
      if (this.#seen.get(node)?.day === day) continue;
      this.#seen.set(node, { machine, day });
      this.#store.commit([{ bucket, key: node, value: JSON.stringify({ machine, day }) }]);
    }
  }

  /** The names of the machines that have shared a model since a UTC day or month. */
  list(since: string): Map<NodeId, string> {
    const recent = this.#seen.entries().filter(([, { day }]) => day >= since);
    return new Map(recent.map(([node, { machine }]) => [node, machine]));
  }
}
