/**
 * A manifest is what a service writes when its node stops, so that the next start need not read all of its rows. Every
 * release logs an event when it starts, so a run of an older release makes a manifest invalid.
 */
import type { PeerCore } from '../core/index.ts';

const bucket = 'manifests-1';
/** SQLite reads a whole row to compare its key, so one large row would slow the search for its neighbours. */
const rowCharsMax = 8_000;

/** Stores a manifest with the number of the latest event. Call this after the node's last event. */
export function saveManifest({ turn, events, mesh }: PeerCore, name: string, manifest: object): void {
  const text = JSON.stringify({ mesh, eventSeq: events.lastSeq, manifest });
  for (let at = 0; at < text.length; at += rowCharsMax) {
    turn.persist(bucket, `${name}/${String(at).padStart(10, '0')}`, text.slice(at, at + rowCharsMax));
  }
}

/** Reads and deletes a manifest. Call it before the node's first event. */
export function takeManifest<Manifest>(
  { store, events, mesh }: PeerCore,
  name: string,
): Manifest | undefined {
  const rows = store.scan(bucket, `${name}/`, `${name}0`, Number.MAX_SAFE_INTEGER);
  if (rows.length === 0) return undefined;
  store.commit(rows.map(({ key }) => ({ bucket, key, value: null })));
  const saved = JSON.parse(rows.map(({ value }) => value).join(''));
  return saved.mesh === mesh && saved.eventSeq === events.lastSeq ? saved.manifest : undefined;
}
