/**
 * Finds the documents that refer to another one. An amendment seldom has the words of the question, and its file date
 * proves nothing. But it names what it changes: by a number, a title, a party or a date.
 */

import { basename, extname } from 'node:path';
import { hasTerm } from '../../../../discovery/internal.ts';
import { findIdentifiers } from '../../../../protocol/sources/index.ts';
import { findFacts, hasRivalFigure, type ReferredDocument, type ScoredExcerpt } from '../../client/index.ts';
import type { PassageIndex } from '../passage-index.ts';
import { findByVector, findByWords, matchRarest, type Scope } from './find-candidates.ts';
import { findNames } from './find-names.ts';
import { type Term, weighTerms } from './query-terms.ts';
import { type Candidate, type EmbedQuery, loadCandidates, scoreMatch } from './score-candidates.ts';
import { stemAll, toPhrase } from './words.ts';

/** How surely each way of naming a document means that one. */
const certainties = { code: 1, title: 0.9, titleWords: 0.85, name: 0.75, date: 0.75 } as const;
/** A code or a name in more documents than this is also on letterheads and invoices. */
const rareDocumentsMax = 3;
/** Two contracts with the same clause are very alike, and neither amends the other, so likeness counts only up to `topicMax`. */
const weights = { mention: 0.5, topic: 0.7, topicMax: 0.5, rivalFigure: 0.1, mentionMin: 0.4 } as const;
/** A file seems to change the document if it names it and has its topic. The topic may be vaguer with a code or a rival figure. */
const likelyMentionMin = 0.7;
/** Four digits that end a heading or a sentence, or follow an abbreviation as in "No. 4471". Years and round amounts do not count. */
const shortNumber =
  /(?!(?:19|20)\d\d|\d\d00)(?:(?<=\p{L}[.:] |#)\d{4}\b(?![.,/-]\d)|(?<=\p{Ll} )\d{4}(?=\.?$))/gmu;
const nearChars = 40;
const candidatesMax = 20;
const filesMax = 8;
const passagesPerFileMax = 2;
const keysMax = 24;

/** A phrase that identifies the document. */
interface Key {
  readonly text: string;
  readonly match: string;
  readonly stem: string;
  readonly certainty: number;
}

/** The best passages of the files that most likely change what `about` says, the best file first. */
export async function searchReferences(
  index: PassageIndex,
  about: ReferredDocument,
  { scope, embed }: { readonly scope: Scope; readonly embed: EmbedQuery },
): Promise<readonly ScoredExcerpt[]> {
  const firstLine = about.opening.split('\n')[0]!;
  const names = [
    about.title,
    basename(about.file, extname(about.file)),
    ...(firstLine.length <= 100 ? [firstLine] : []),
  ];
  const titles = [...new Set(names)].map((title) =>
    weighTerms(index, title).filter(({ word }) => !/^(?:\d|(?:19|20)\d\d)$/.test(word)),
  );
  const serial = readSerial(firstLine);
  const keys = listKeys(index, about, serial);
  const terms = weighTerms(index, about.subject);
  const vector = await embed(about.subject);
  const ofSubject = matchRarest(index, terms, scope);
  const ofTitle = matchRarest(index, titles.flat(), scope);
  const ofKeys = keys.map(({ match }) => match).join(' OR ');
  const nominate = (match: string) => findByWords(index, match, scope, candidatesMax);
  const single = new Map([...new Set([ofKeys, ofTitle, ofSubject])].map((terms) => [terms, nominate(terms)]));
  // A search that found fewer than its limit has every passage of a narrower one.
  const isCut = (match: string) => single.get(match)!.length >= candidatesMax;
  const both = [ofKeys, ofTitle].filter((match) => isCut(match) && isCut(ofSubject));
  const nominated = [
    ...single.values(),
    ...both.map((match) => nominate(`(${match}) AND (${ofSubject})`)),
  ].flat();
  const found = loadCandidates(index, [
    ...nominated,
    ...findByVector(index, vector, scope).slice(0, candidatesMax),
  ]);
  const others = found.filter(({ excerpt }) => excerpt.file !== about.file || excerpt.title !== about.title);
  const figures = findFacts(about.subject);

  const files = [...Map.groupBy(withStarts(index, others), ({ document }) => document).values()].map(
    (passages) => {
      // Each contract has its own "Amendment 1".
      const isNamesake = (key: string) =>
        key === serial &&
        passages.some(({ excerpt }) =>
          [excerpt.title, excerpt.text].some((field) => readSerial(field) === key),
        );
      function measureNaming(some: readonly Candidate[]) {
        const has = (stem: string) => some.some(({ stems }) => hasTerm(stems, { stem }));
        const named = keys.filter(({ text, stem }) => has(stem) && !isNamesake(text));
        return {
          byKey: Math.max(0, ...named.map(({ certainty }) => certainty)),
          byTitle: Math.max(...titles.map((title) => measureTitle(title, some))),
        };
      }
      const { byKey, byTitle } = measureNaming(passages);
      const atStart = measureNaming(passages.toSorted((a, b) => a.id - b.id).slice(0, 1));
      // An amendment names its subject first. A handbook names many documents, each in the section on that topic.
      const lacksKeyAtStart = atStart.byKey < byKey || byKey === 0;
      const lacksTitleAtStart = atStart.byTitle < byTitle || byTitle < 0.95;
      const isInPassing =
        passages.length > 2 && byKey <= certainties.title && lacksKeyAtStart && lacksTitleAtStart;
      const matches = passages.map((candidate) => ({
        candidate,
        topic: scoreMatch(index, candidate, terms, vector),
      }));
      return { byTitle, byKey, isInPassing, matches };
    },
  );
  // A title such as "Service agreement" fits many documents.
  const titledCount = files.filter(({ byTitle }) => byTitle > 0.95).length;
  const ranked = files.map(({ byTitle, byKey, isInPassing, matches }) => {
    const mention = Math.max(byKey, certainties.titleWords * byTitle * rarityOf(titledCount) ** 1.5);
    return {
      mention,
      byKey,
      isInPassing,
      matches,
      rank: rankOf(mention, Math.max(...matches.map(({ topic }) => topic))),
    };
  });
  // A replacement may name nothing, so files that are merely alike do not compete with those that do.
  const groups = Map.groupBy(
    ranked.sort((a, b) => b.rank - a.rank),
    ({ mention }) => mention >= weights.mentionMin,
  );
  return [...groups.values()]
    .flatMap((group) => group.slice(0, filesMax))
    .flatMap(({ mention, byKey, isInPassing, matches }) => {
      const best = matches
        .sort((a, b) => b.topic - a.topic)
        .slice(0, 2 * passagesPerFileMax)
        .map((match) => ({ ...match, isRival: hasRivalFigure(figures, match.candidate.excerpt.text) }))
        .map((ranked) => ({
          ...ranked,
          rank: rankOf(mention, ranked.topic) + (ranked.isRival ? weights.rivalFigure : 0),
        }))
        .sort((a, b) => b.rank - a.rank)
        .slice(0, mention >= likelyMentionMin ? passagesPerFileMax : 1);
      const { rank, topic, isRival } = best[0]!;
      const isNamed = mention >= certainties.titleWords;
      let topicMin = 1;
      if (isRival) topicMin = isNamed ? 0.1 : 0.25;
      else if (byKey > certainties.title) topicMin = 0.25;
      else if (isNamed) topicMin = 0.4;
      // Keywords cannot recognise a topic in other words, so without an embedding the document's number must do.
      const isByNumber = vector === undefined && byKey > certainties.title;
      const isLikelyChange = isByNumber || (mention >= likelyMentionMin && topic >= topicMin);
      const score = Math.round(1_000 * Math.min(1, rank)) / 1_000;
      return best.map(({ candidate }) => ({
        ...candidate.excerpt,
        score,
        reference: { mention, isLikelyChange, ...(isInPassing && { isInPassing }) },
      }));
    })
    .sort((a, b) => b.score - a.score);
}

const rankOf = (mention: number, topic: number) =>
  weights.mention * (mention < weights.mentionMin ? 0 : mention) +
  weights.topic * Math.min(weights.topicMax, topic) +
  0.01 * topic;

const rarityOf = (documentCount: number) => Math.min(1, Math.sqrt(rareDocumentsMax / documentCount));

/** The largest weighted share of a title's words that stand close together in a passage. */
function measureTitle(title: readonly Term[], passages: readonly Candidate[]): number {
  const sum = (terms: readonly Term[]) => terms.reduce((all, { weight }) => all + weight, 0);
  const texts = passages.flatMap(({ stems }) => [stems.name, stems.headings, stems.text]);
  const shares = texts.flatMap((text) =>
    title.map(({ stem }) => {
      const at = text.indexOf(stem);
      const near = text.slice(Math.max(0, at - nearChars), at + stem.length + nearChars);
      return at < 0 ? 0 : sum(title.filter((term) => near.includes(term.stem))) / sum(title);
    }),
  );
  // One word is seldom meant as a title.
  return Math.max(0, ...shares) * (title.length > 1 ? 1 : 0.7);
}

/** A document names its subject at its start, and may state the change in a passage that shares no word with it. */
function withStarts(index: PassageIndex, nominees: readonly Candidate[]): readonly Candidate[] {
  const ids = index.db.column<number>(
    `SELECT passages.id FROM documents CROSS JOIN passages ON passages.id BETWEEN firstId AND min(firstId + 3, lastId)
     WHERE documents.id IN (SELECT value FROM json_each(?))`,
    JSON.stringify(nominees.map(({ document }) => document)),
  );
  const further = ids.filter((id) => !nominees.some((nominee) => nominee.id === id));
  return further.length === 0 ? nominees : [...nominees, ...loadCandidates(index, further)];
}

/** Titles and German nouns have capitals too. One word is a name if it is no month, and no passage has it in lower case. */
function isProperName(db: PassageIndex['db'], name: string): boolean {
  if (name.includes(' ')) return true;
  const texts = db.column<string>(
    'SELECT text FROM passages WHERE id IN (SELECT rowid FROM words WHERE words MATCH ? LIMIT 30)',
    toPhrase(name),
  );
  const isWritten = (text: string) =>
    text
      .replaceAll(/\S*@\S*|www\.\S*/g, '')
      .includes(name.toLowerCase().slice(0, Math.max(4, name.length - 2)));
  return findFacts(`in ${name}`).length === 0 && !texts.some(isWritten);
}

/** A word and a small number that head a document, as in "Memo 7, 3 March 2026". */
const readSerial = (text = '') => /^[# ]*(\p{Lu}\p{L}+ \d{1,3})(?=[,:\n]| [-–—(]|$)/u.exec(text)?.[1];

function listKeys(
  { db }: PassageIndex,
  { file, title, opening, subject }: ReferredDocument,
  serial: string | undefined,
): readonly Key[] {
  const start = `${title}\n${opening}`;
  const dates = findFacts(start).filter(
    ({ kind, readings }) => kind === 'date' && !readings[0]!.includes('*'),
  );
  const codes = (
    `${start}\n${basename(file, extname(file))}\n${subject}`.match(
      // Finds words that may be codes, such as `INV-2024/17` or `ISO 9001`.
      /(?:\b\p{Lu}{2,} )?[\p{L}\d]+(?:[-/][\p{L}\d]+)*/gu,
    ) ?? []
  ).filter(
    (word) =>
      // A code has a capital and a digit, five digits in a row, or a form such as `24/001` or `2024-17`.
      /\p{Lu}.*\d|\d.*\p{Lu}|\d{5}|\d{2}\/\d{3}|\d{4}[-/]\d{2,4}$/u.test(word) &&
      word.length >= 4 &&
      !dates.some(({ text }) => text === word) &&
      !/^(?:EUR|USD|GBP|CHF) /.test(word),
  );
  const undated = dates.reduce((rest, { text }) => rest.replace(text, ' '), start);
  const numbers = [
    ...findIdentifiers(undated).filter(
      (identifier) => /\d{3}/.test(identifier) && !/^\d{1,3}(?:\.\d{3})+$/.test(identifier),
    ),
    ...(undated.match(shortNumber) ?? []),
  ];
  const phrases = [
    ...[...codes, ...numbers].map((text) => ({ text, certainty: certainties.code })),
    ...(title.trim().includes(' ') ? [{ text: title, certainty: certainties.title }] : []),
    ...(serial && !dates.some(({ text }) => text.startsWith(serial))
      ? [{ text: serial, certainty: certainties.title }]
      : []),
    ...dates.map(({ text }) => ({ text, certainty: certainties.date })),
    ...findNames(start)
      .filter((name) => db.remember(`name ${name}`, () => isProperName(db, name)))
      .map((text) => ({ text, certainty: certainties.name })),
  ]
    .filter(({ text }, at, all) => at === all.findIndex((earlier) => earlier.text === text))
    .slice(0, keysMax);
  const stems = stemAll(phrases.map(({ text }) => text));
  const countDocuments = `SELECT count(DISTINCT document) FROM passages WHERE id IN (SELECT rowid FROM words WHERE words MATCH ? LIMIT 500)`;
  return phrases.flatMap(({ text, certainty }, at) => {
    const match = toPhrase(text);
    const count = db.remember(`documents ${match}`, () => db.count(countDocuments, match));
    return count === 0
      ? []
      : {
          text,
          match,
          stem: stems[at]!,
          certainty: certainty * rarityOf(count) ** (certainty === certainties.code ? 0.5 : 1.5),
        };
  });
}
