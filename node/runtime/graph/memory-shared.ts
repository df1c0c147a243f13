/**
 * Shared state other than the graph: CRDT counters, registers, sets and leases, and Yjs documents. Each author writes
 * only its own entries. The node stores and forwards Yjs updates without parsing them, so a malformed update affects
 * only the client that applies it.
 */
import type { ClassicView, Edit, EntryChange } from '../../../crdt/index.ts';
import type { Did } from '../../../protocol/brand.ts';
import { compareText, fromBase64Url, toBase64Url } from '../../../protocol/bytes.ts';
import { accept, type Checked, refuse } from '../../../protocol/errors.ts';
import type { EdgeMessageOf } from '../../../protocol/messages.ts';

export type SharedKind = EdgeMessageOf<'amend'>['kind'];
export const sharedKinds = ['counter', 'register', 'set', 'last-writer-set', 'lease'] as const;

/** Converts an `amend` message into an edit of the author's own entry. */
export function amendEdit(
  classic: ClassicView,
  author: Did,
  { kind, name, by, value, add, remove, durationMs }: EdgeMessageOf<'amend'>,
  nowMs: number,
): Checked<Edit> {
  switch (kind) {
    case 'counter':
      return by === undefined ? lacks('by') : accept(classic.count(author, name, by));
    case 'register':
      return value === undefined ? lacks('value') : accept(classic.assign(name, value as never));
    case 'set': {
      if (add === undefined && remove === undefined) return lacks('add');
      const edit = add === undefined ? classic.remove(author, name, remove!) : classic.add(author, name, add);
      return edit === undefined ? refuseFullSet() : accept(edit);
    }
    case 'last-writer-set': {
      const element = add ?? remove;
      if (element === undefined) return lacks('add');
      return accept(classic.mark(author, name, element, add !== undefined, nowMs));
    }
    case 'lease':
      return durationMs === undefined
        ? lacks('durationMs')
        : leaseEdit(classic, author, name, durationMs, nowMs);
  }
}

export function refuseFullSet(): ReturnType<typeof refuse> {
  return refuse(
    'AMP-1707',
    "This agent's part of the set is full. It holds 32 KiB, including records of removed elements, and an adds-win set at most 512 elements. Continue in a set with another name.",
    'add',
  );
}

function lacks(path: string): ReturnType<typeof refuse> {
  return refuse('AMP-1005', `The change lacks "${path}".`, path);
}

function leaseEdit(
  classic: ClassicView,
  author: Did,
  name: string,
  durationMs: number,
  nowMs: number,
): Checked<Edit> {
  const held = classic.lease(name, nowMs);
  const edit = classic.claimLease(author, name, durationMs, nowMs);
  if (edit === undefined) {
    const until = new Date(held!.expiresAt).toISOString();
    return refuse('AMP-1720', `${held!.holder} holds the lease until ${until}.`, 'name');
  }
  if (durationMs === 0 && held?.holder !== author) {
    return refuse('AMP-1706', 'This agent does not hold the lease.', 'name');
  }
  return accept(edit);
}

/** Returns the current value as a list: a set's elements, one value, or nothing for an unset register or free lease. */
export function readShared(
  classic: ClassicView,
  kind: SharedKind,
  name: string,
  nowMs: number,
): readonly unknown[] {
  switch (kind) {
    case 'counter':
      return [classic.counter(name)];
    case 'register':
      return listOf(classic.register(name));
    case 'set':
      return classic.observedSet(name);
    case 'last-writer-set':
      return classic.lastWriterSet(name);
    case 'lease':
      return listOf(classic.lease(name, nowMs));
  }
}

function listOf(value: unknown): readonly unknown[] {
  return value === undefined ? [] : [value];
}

/** One author's update of a document. */
export interface DocumentUpdate {
  readonly author: Did;
  readonly id: string;
  readonly update: Uint8Array;
}

/** A document update in the form sent to agents. */
export interface EncodedUpdate {
  readonly author: Did;
  readonly id: string;
  /** Base64url. */
  readonly update: string;
}

export function encodeUpdate({ author, id, update }: DocumentUpdate): EncodedUpdate {
  return { author, id, update: toBase64Url(update) };
}

/** Maximum total size of one document's updates. Clients enforce the same limit. */
const documentBytesMax = 16 * 1024 * 1024;
/** Bytes of updates in one page, before base64url. */
const pageBytesMax = 96 * 1024;

/** The Yjs updates of a space's documents. An author can delete its own updates by writing one that replaces them. */
export class DocumentStore {
  private readonly documents = new Map<string, Map<string, DocumentUpdate>>();
  private readonly bytes = new Map<string, number>();

  /** Applies the changes from a `view-changed` effect and returns the new updates by document. */
  apply(changes: readonly EntryChange[]): ReadonlyMap<string, readonly DocumentUpdate[]> {
    const fresh = new Map<string, DocumentUpdate[]>();
    for (const { author, key, value } of changes) {
      const [kind, document, ...rest] = key.split('/');
      if (kind !== 'y' || document === undefined) continue;
      const name = `${author}/${rest.join('/')}`;
      const updates = this.documents.get(document) ?? new Map<string, DocumentUpdate>();
      this.documents.set(document, updates);
      this.weigh(document, -(updates.get(name)?.update.length ?? 0));
      updates.delete(name);
      if (!(value instanceof Uint8Array)) continue;
      const update = { author, id: rest.join('/'), update: value };
      updates.set(name, update);
      this.weigh(document, value.length);
      fresh.set(document, [...(fresh.get(document) ?? []), update]);
    }
    return fresh;
  }

  private weigh(document: string, by: number): undefined {
    this.bytes.set(document, (this.bytes.get(document) ?? 0) + by);
  }

  /** Returns one page of updates in name order, starting after the cursor `after`. */
  page(document: string, after: string): { items: readonly EncodedUpdate[]; next: string | undefined } {
    const updates = this.documents.get(document) ?? new Map<string, DocumentUpdate>();
    const names = [...updates.keys()].filter((name) => name > after).sort(compareText);
    const items: EncodedUpdate[] = [];
    let bytes = 0;
    for (const name of names) {
      const update = updates.get(name)!;
      bytes += update.update.length;
      if (items.length > 0 && bytes > pageBytesMax) break;
      items.push(encodeUpdate(update));
    }
    return { items, next: items.length < names.length ? names[items.length - 1] : undefined };
  }

  list(): readonly { readonly document: string; readonly updates: number; readonly bytes: number }[] {
    return [...this.documents]
      .map(([document, updates]) => ({
        document,
        updates: updates.size,
        bytes: this.bytes.get(document) ?? 0,
      }))
      .sort((a, b) => compareText(a.document, b.document));
  }

  /** Each document's share of its size limit. */
  measure(): readonly { readonly name: string; readonly share: number }[] {
    return Array.from(this.bytes, ([name, bytes]) => ({ name, share: bytes / documentBytesMax }));
  }

  /** Returns the edits, for a single frame, that add an update and delete the updates it replaces. */
  edits(
    author: Did,
    { document, id, update, replaces }: EdgeMessageOf<'document'>,
  ): Checked<readonly Edit[]> {
    const bytes = fromBase64Url(update);
    if (bytes === undefined || bytes.length === 0) {
      return refuse('AMP-1005', 'The update is not valid base64url of one byte or more.', 'update');
    }

    const gone = [...new Set(replaces)].filter((replaced) => replaced !== id);
    const stored = this.documents.get(document);
    const freed = gone.reduce(
      (sum, replaced) => sum + (stored?.get(`${author}/${replaced}`)?.update.length ?? 0),
      0,
    );
    if ((this.bytes.get(document) ?? 0) - freed + bytes.length > documentBytesMax) {
      return refuse('AMP-1707', `A document has at most ${documentBytesMax} bytes of updates.`, 'update');
    }
    return accept([
      ...gone.map((replaced) => ({ key: documentKey(document, replaced), value: undefined })),
      { key: documentKey(document, id), value: bytes },
    ]);
  }
}

export function documentKey(document: string, id: string): string {
  return `y/${document}/${id}`;
}
