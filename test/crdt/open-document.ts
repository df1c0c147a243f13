/**
 * Opens an epoch's Yjs document from its frames, following grammar rules G8 and G9. Each frame is one `applyUpdate`, in
 * chain order. Afterwards nothing may be pending, and the clock must match the grammar's.
 */
import * as Y from 'yjs';
import { Refused } from '../../crdt/frames/byte-reader.ts';
import { clientOfEpoch } from '../../crdt/frames/frame.ts';
import { type FrameMark, GrammarIndex } from '../../crdt/frames/grammar-index.ts';
import { parseUpdate, rootName } from '../../crdt/frames/update-parser.ts';

const mark: FrameMark = { epoch: '', seq: 0, at: 0, members: '' };

export interface AuthorDocument {
  readonly doc: Y.Doc;
  /** The author's entries, by key. */
  readonly entries: Y.Map<unknown>;
  /** How much was applied, bytes. */
  readonly bytes: number;
}

/**
 * Opens an epoch's document, validating each update again. Returns a refusal if an update violates the grammar, or if
 * Yjs's state differs from the grammar's.
 */
export function openDocument(epoch: string, updates: Iterable<Uint8Array>): AuthorDocument | Refused {
  const client = clientOfEpoch(epoch);
  const index = new GrammarIndex(client);
  const doc = new Y.Doc();
  // Never the author's own: Yjs would draw a random one when it meets its own in an update.
  doc.clientID = client === 0 ? 1 : client - 1;
  const entries = doc.getMap(rootName);
  let bytes = 0;
  for (const update of updates) {
    const parsed = parseUpdate(update);
    const checked = parsed instanceof Refused ? parsed : index.check(parsed);
    if (checked instanceof Refused) return checked;
    index.apply(checked, mark);
    Y.applyUpdate(doc, update);
    bytes += update.length;
    if (!isAsPredicted(doc, client, index.endClock)) return new Refused('clock');
  }
  return { doc, entries, bytes };
}

function isAsPredicted(doc: Y.Doc, client: number, endClock: number): boolean {
  const { pendingStructs, pendingDs } = doc.store;
  return pendingStructs === null && pendingDs === null && Y.getState(doc.store, client) === endClock;
}
