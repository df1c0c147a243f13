/** The sealed texts of one space on one replica: storing, opening, asking for and erasing them. */
import type { Did } from '../../protocol/brand.ts';
import { fromBase64Url, toBase64Url } from '../../protocol/bytes.ts';
import { oldestKey } from '../../protocol/collections/bounded.ts';
import type { EntryValue } from '../frames/entry-value.ts';
import type { HashBytes } from '../frames/frame.ts';
import { entityId, entryOfEntity } from '../graph/graph-entity.ts';
import { type EntityBody, type QuoteBody, readEntity } from '../graph/graph-entry.ts';
import type { Groups } from '../graph/graph-store.ts';
import type { EntryChange } from '../replica/replica-types.ts';
import {
  decodeText,
  digestText,
  encodeText,
  readSeal,
  type Seal,
  sealOf,
  stubOf,
  tagEntity,
} from './seal.ts';

/** Texts by `<space>/<seal>`. The prefix makes a store overwrite deleted values. */
export const textBucket = 'erasable/claim-text-1';
/** The erased claims, by `<space>/<entity>`. */
export const erasureBucket = 'claim-erasure-1';
/** Received texts wait in memory while their frames are parked. */
const offeredBytesMax = 512 * 1024;
/** The most bytes of texts in one message. The receiver asks for the texts that did not fit. */
const messageBytesMax = 48 * 1024;
const wantedGroup = 'wanted';

/** The texts of one space, by the name of their seal. A write is visible at once. */
export interface TextRows {
  get(name: string): Uint8Array | undefined;
  names(prefix: string): readonly string[];
  put(seal: Seal, entity: string, text: Uint8Array): void;
  delete(name: string): void;
}

export interface ClaimTextsComponents {
  readonly rows: TextRows;
  readonly hash: HashBytes;
  readonly nowMs: () => number;
  readonly isErased: (entity: string) => boolean;
  /** Keeps the list of missing texts, for a view that outlives the process. */
  readonly notes?: Groups<WantedText> | undefined;
}

export interface WantedText {
  readonly entity: string;
  readonly name: string;
}

type Entry = Pick<EntryChange, 'author' | 'key' | 'value'>;

/** The entity whose text an entry holds, as the claim itself or as a quote. */
export function entityOfEntry({ author, key }: Pick<Entry, 'author' | 'key'>): string | undefined {
  if (key.startsWith('e/')) return entityId(author, key);
  return key.startsWith('q/') ? key.slice(2) : undefined;
}

export class ClaimTexts {
  readonly #parts: ClaimTextsComponents;
  /** By digest, the oldest first. */
  readonly #offered = new Map<string, Uint8Array>();
  #offeredBytes = 0;
  /** The current entries whose texts are missing, by `<author>/<key>`. */
  readonly #wanted: Map<string, WantedText>;
  /** The authors that quote each entity. */
  readonly #quoters = new Map<string, Set<Did>>();
  #asked: readonly WantedText[] = [];

  constructor(parts: ClaimTextsComponents) {
    this.#parts = parts;
    this.#wanted = new Map(parts.notes?.get(wantedGroup));
  }

  get missingCount(): number {
    return this.#wanted.size;
  }

  isErased(entity: string): boolean {
    return this.#parts.isErased(entity);
  }

  /** Returns the stub of a normalized claim. Its text is stored once the stub is in the log. */
  seal(entity: string, body: EntityBody, salt: Uint8Array, expiresAt?: number): EntityBody {
    const text = encodeText(body, salt);
    const name = [tagEntity(entity, this.#parts.hash), this.#offer(text), text.length].join('.');
    return stubOf(body, expiresAt === undefined ? name : `${name}.${expiresAt}`);
  }

  /** Takes the texts of a message. A text is stored only when a signed entry names it. */
  offer(texts: readonly string[]): void {
    for (const text of texts.map(fromBase64Url)) if (text !== undefined) this.#offer(text);
  }

  #offer(text: Uint8Array): string {
    const digest = digestText(text, this.#parts.hash);
    this.#withdraw(digest);
    this.#offered.set(digest, text);
    this.#offeredBytes += text.length + digest.length;

    while (this.#offeredBytes > offeredBytesMax) this.#withdraw(oldestKey(this.#offered));
    return digest;
  }

  #withdraw(digest: string): Uint8Array | undefined {
    const text = this.#offered.get(digest);
    if (text !== undefined) this.#offeredBytes -= text.length + digest.length;
    this.#offered.delete(digest);
    return text;
  }

  /** Stores the offered texts of entries that the log has accepted. */
  keep(entries: readonly Entry[]): void {
    for (const entry of entries) {
      const seal = this.sealOf(entry);
      if (seal !== undefined) this.#store(entityOfEntry(entry)!, seal);
    }
  }

  #store(entity: string, seal: Seal): void {
    const text = this.#withdraw(seal.digest);
    if (text?.length === seal.bytes && !this.#isGone(entity, seal)) this.#parts.rows.put(seal, entity, text);
  }

  #isGone(entity: string, seal: Seal): boolean {
    return this.#isExpired(seal) || this.#parts.isErased(entity);
  }

  #isExpired({ expiresAt }: Seal): boolean {
    return expiresAt !== undefined && expiresAt <= this.#parts.nowMs();
  }

  /**
   * An entry's seal. A seal that was made for another entity does not count, so nobody can adopt the text of
   * another entity.
   */
  sealOf(entry: Entry): Seal | undefined {
    const entity = entityOfEntry(entry);
    const seal = entity === undefined ? undefined : sealOf(entry.value);
    return seal !== undefined && seal.tag === tagEntity(entity!, this.#parts.hash) ? seal : undefined;
  }

  /** The entry with its text. It has no value if the text is erased, expired or missing. */
  open(change: EntryChange): EntryChange {
    const entity = entityOfEntry(change);
    if (entity === undefined || change.value === undefined) return change;
    if (this.#parts.isErased(entity)) return { ...change, value: undefined };

    const seal = this.sealOf(change);
    if (seal === undefined) return change;

    const quote = change.key.startsWith('q/') ? (change.value as QuoteBody) : undefined;
    const stub = readEntity((quote?.body ?? change.value) as EntryValue);
    const body = stub === undefined || this.#isExpired(seal) ? undefined : this.openBody(stub, seal.name);
    const value = body !== undefined && quote !== undefined ? { ...quote, body } : body;
    return { ...change, value: value as EntryValue | undefined, seal: seal.name };
  }

  /** The claim of a stub, if its text is stored and undamaged. */
  openBody(stub: EntityBody, name: string): EntityBody | undefined {
    const text = this.#read(name);
    return text && decodeText(stub, text);
  }

  #read(name: string): Uint8Array | undefined {
    const text = this.#parts.rows.get(name);
    return text !== undefined && digestText(text, this.#parts.hash) === readSeal(name)?.digest
      ? text
      : undefined;
  }

  /** Like `open`, for the current value of a key. A missing text is noted for `nextWanted`. */
  openCurrent(change: EntryChange): EntryChange {
    const entity = entityOfEntry(change);
    if (entity === undefined) return change;
    if (change.key.startsWith('q/')) {
      this.#quoters.set(entity, (this.#quoters.get(entity) ?? new Set<Did>()).add(change.author));
    }

    const opened = this.open(change);
    const place = `${change.author}/${change.key}`;
    if (this.#wanted.delete(place)) this.#parts.notes?.delete(wantedGroup, place);
    if (opened.value !== undefined || opened.seal === undefined) return opened;

    const wanted = { entity, name: opened.seal };
    if (this.#isMissing(wanted)) {
      this.#wanted.set(place, wanted);
      this.#parts.notes?.set(wantedGroup, place, wanted);
    }
    return opened;
  }

  /** The entries that hold an entity's text. */
  placesOf(entity: string): readonly Pick<Entry, 'author' | 'key'>[] {
    const quotes = [...(this.#quoters.get(entity) ?? [])].map((author) => ({ author, key: `q/${entity}` }));
    return [entryOfEntity(entity), ...quotes];
  }

  #isMissing({ entity, name }: WantedText): boolean {
    return !this.#isGone(entity, readSeal(name)!) && this.#read(name) === undefined;
  }

  /** The seals to ask a peer for. Successive calls rotate through all missing texts. */
  nextWanted(count: number): readonly string[] {
    const next = [...this.#wanted.entries().take(count)];
    for (const [place, wanted] of next) {
      this.#wanted.delete(place);
      this.#wanted.set(place, wanted);
    }

    // The reply to the previous request may still come.
    this.#asked = [...this.#asked.slice(-count), ...next.map(([, wanted]) => wanted)];
    return next.map(([, { name }]) => name);
  }

  /** Stores the offered texts that were asked for. Returns the entities that need to be opened again. */
  settleWanted(): readonly string[] {
    for (const { entity, name } of this.#asked) this.#store(entity, readSeal(name)!);

    const settled = this.#asked.filter((wanted) => !this.#isMissing(wanted));
    this.#asked = this.#asked.filter((wanted) => !settled.includes(wanted));
    return [...new Set(settled.map(({ entity }) => entity))];
  }

  /** The stored texts of these seals as base64url, as many as fit in one message. */
  pack(seals: readonly Seal[]): string[] {
    const texts: string[] = [];
    let bytes = 0;
    for (const seal of seals) {
      const isSent = bytes + seal.bytes <= messageBytesMax && !this.#isExpired(seal);
      const text = isSent ? this.#read(seal.name) : undefined;
      if (text === undefined) continue;

      texts.push(toBase64Url(text));
      bytes += text.length;
    }
    return texts;
  }
}

/** Deletes the texts of all versions of a claim. */
export function eraseTexts(rows: TextRows, entity: string, hash: HashBytes): void {
  for (const name of rows.names(`${tagEntity(entity, hash)}.`)) rows.delete(name);
}

/** Texts in memory. `onWrite` gets each change, with `null` for a deletion. */
export function createTextRows(
  texts: Map<string, Uint8Array>,
  onWrite?: (name: string, text: Uint8Array | null) => void,
): TextRows {
  return {
    get: (name) => texts.get(name),
    names: (prefix) => [...texts.keys()].filter((name) => name.startsWith(prefix)),
    put({ name }, _entity, text) {
      texts.set(name, text);
      onWrite?.(name, text);
    },
    delete(name) {
      texts.delete(name);
      onWrite?.(name, null);
    },
  };
}
