/** Chooses the long documents that a query names, as "Acme's report for 2023" does. */
import { hasTerm, type Stemmed } from '../../../../discovery/internal.ts';
import { type DocumentChoice, documentFit } from '../../client/index.ts';
import { longDocumentMin, type PassageIndex } from '../passage-index.ts';
import type { Scope } from './find-candidates.ts';
import type { Term } from './query-terms.ts';

const chosenMax = 8;
/** How surely a term identifies a document, by where it stands. */
const certainties = { cover: 0.4, title: 0.5, file: 1 };
/** The weight of an ordinary word. A name or a number weighs 1. */
const ordinaryWeight = 0.25;

export interface Choice {
  /** The long documents that fit best. There may be none. */
  readonly documents: readonly number[];
  /** The terms that only name the chosen documents. */
  readonly naming: ReadonlySet<Term>;
  /** A summary for the requester, which compares it with the choices of other owners. */
  readonly summary: DocumentChoice;
  /** How well a passage's document fits those terms, from 0 to 1. `undefined` for a short document. */
  fit(document: number, passage: Stemmed): number | undefined;
}

interface Match {
  readonly term: Term;
  /** The certainty for each document that the term identifies. */
  readonly found: ReadonlyMap<number, number>;
  /** Where no file name has the term, a title or a cover is the best evidence, and counts fully. */
  readonly strongest: number;
}

export function chooseDocuments(index: PassageIndex, terms: readonly Term[], scope: Scope): Choice {
  const dates = listLongDocuments(index, scope);
  const matches = dates.size === 0 ? [] : terms.flatMap((term) => matchTerm(index, term, dates));
  const sumOf = (used: readonly Match[], document: number, passage?: Stemmed) =>
    used.reduce((sum, { term, found, strongest }) => {
      const mention = passage !== undefined && hasTerm(passage, term) ? documentFit.ofMention(term.word) : 0;
      const termWeight = isMarked(term) ? 1 : ordinaryWeight;
      const relativeStrength = (found.get(document) ?? 0) / strongest;
      return sum + termWeight * Math.max(relativeStrength, mention);
    }, 0);
  const ranked = [...new Set(matches.flatMap(({ found }) => [...found.keys()]))]
    .map((id) => ({ id, date: dates.get(id)!, sum: sumOf(matches, id) }))
    .sort((a, b) => b.sum - a.sum || b.date.localeCompare(a.date));
  const [first = { id: 0, date: '', sum: 0 }] = ranked;
  const best = ranked.filter(({ sum }) => sum >= first.sum - documentFit.lackingMax).slice(0, chosenMax);
  const naming = matches.filter(({ found }) => best.some(({ id }) => found.has(id)));
  // A query of nothing but names leaves nothing to search for inside.
  const isUsed = naming.length < terms.length;
  const identifying = naming.filter(({ term, found }) => isMarked(term) && found.has(first.id));
  return {
    documents: isUsed ? best.map(({ id }) => id) : [],
    naming: new Set(isUsed ? naming.map(({ term }) => term) : []),
    summary: {
      words: identifying.map(({ term, found }) => [term.word, found.get(first.id)!]),
      date: first.date,
    },
    fit(document, passage) {
      const date = dates.get(document);
      if (date === undefined) return undefined;
      const lacking = Math.max(0, first.sum - sumOf(naming, document, passage));
      const isOlder = date < first.date && best.some(({ id }) => id === document);
      return documentFit.lackingFactor ** lacking * (isOlder ? documentFit.olderFactor : 1);
    },
  };
}

/** A name, a code or a year. A short number is on many covers by chance. */
const isMarked = ({ isName, word }: Term) => !/^\d{1,3}$/.test(word) && (isName || /\d/.test(word));

/** Maps the id of each long document to its date. */
function listLongDocuments({ db }: PassageIndex, scope: Scope): ReadonlyMap<number, string> {
  const sql = 'SELECT id, date FROM documents WHERE lastId - firstId + 1 >= ?';
  const allowed = scope && new Set(scope);
  const rows = db.all<{ id: number; date: string | null }>(sql, longDocumentMin);
  return new Map(rows.filter(({ id }) => allowed?.has(id) ?? true).map(({ id, date }) => [id, date ?? '']));
}

/** A term identifies a document if it is in its file name or title. A name or a number may also be on its cover. */
function matchTerm({ db }: PassageIndex, term: Term, among: ReadonlyMap<number, string>): readonly Match[] {
  const found = Object.entries(certainties)
    .filter(([column]) => column !== 'cover' || isMarked(term))
    .flatMap(([column, certainty]) =>
      db
        .column<number>('SELECT rowid FROM covers WHERE covers MATCH ?', `${column}: ${term.match}`)
        .filter((id) => among.has(id))
        .map((id) => [id, certainty] as const),
    );
  return found.length === 0 ? [] : [{ term, found: new Map(found), strongest: found.at(-1)![1] }];
}
