/**
 * Loads the team history. Every question leaves a record, but estimates use only an agent's latest ones. The manifest
 * has a stub for each of the others, which is enough to replace it, to expire it and to offer it to other nodes.
 */
import {
  ageMaxOf,
  questionKind,
  type SealedTeamRecord,
  type TeamHistory,
  type TeamRecord,
  type TeamRecordFacts,
  teamRecordBucket,
} from '../../../discovery/learning/index.ts';
import { walkRows } from '../../../protocol/collections/walk-rows.ts';
import type { StoredRow } from '../../../protocol/ports.ts';
import type { Verified } from '../../../protocol/signing/signing.ts';
import type { PeerCore } from '../core/index.ts';
import { saveManifest, takeManifest } from '../spaces/index.ts';
import { type LoadComponents, loadRecords } from './load-records.ts';

export type TeamManifest = ReturnType<TeamHistory['summarize']>;

/** Reading fewer records than this takes no noticeable time. */
const stubsMin = 100;

export const takeTeamManifest = (core: PeerCore) => takeManifest<TeamManifest>(core, teamRecordBucket);

export function openStoredTeamRecords(parts: LoadComponents, book: TeamHistory) {
  const { core } = parts;
  /** Stored records that were not admitted, as when the clock is wrong. The next start tries them again. */
  const skipped: string[] = [];
  /** After a failed start, a manifest would hide the records that were not read. */
  let isLoaded = false;
  const decode = (rows: Iterable<StoredRow>) =>
    loadRecords<TeamRecord>(parts, teamRecordBucket, ageMaxOf, rows);

  function* rowsOf(ids: readonly string[]): Generator<StoredRow> {
    for (const key of ids) {
      const value = core.store.get(teamRecordBucket, key);
      if (value !== undefined) yield { key, value };
    }
  }

  function* noteSkipped(rows: Iterable<StoredRow>): Generator<StoredRow> {
    for (const row of rows) {
      const { playCount } = book;
      yield row;
      if (book.playCount === playCount) skipped.push(row.key);
    }
    isLoaded = true;
  }

  return {
    /** Yields the records for the book, which must get each before the next is read. */
    *load(manifest: TeamManifest | undefined): Generator<Verified<SealedTeamRecord>> {
      if (manifest === undefined) return yield* decode(noteSkipped(walkRows(core.store, teamRecordBucket)));
      const ids = [...manifest.used];
      for (const [id, asker, coalition, at] of manifest.unused) {
        // An unused record is loaded without its members, so that it changes no agent's grade.
        const body: Partial<TeamRecord> = {
          asker,
          coalition,
          at,
          kind: questionKind,
          members: [],
          source: 'finished',
        };
        const { playCount } = book;
        yield { id, body } as Verified<SealedTeamRecord>;
        if (book.playCount === playCount) ids.push(id);
        else parts.onHeld(id, true);
      }
      yield* decode(noteSkipped(rowsOf(ids)));
    },
    /** Like the book's `playOf`, and reads the record behind a stub. */
    find(...key: Parameters<TeamHistory['playOf']>): TeamRecordFacts | undefined {
      const play = book.playOf(...key);
      return play?.members.length === 0 ? [...decode(rowsOf([play.id]))][0]?.body : play;
    },
    save(): void {
      const { used, unused } = book.summarize();
      if (isLoaded && unused.length >= stubsMin) {
        saveManifest(core, teamRecordBucket, { used: [...new Set([...used, ...skipped])], unused });
      }
    },
  };
}
