/** Decides which hits of a clue are worth following. Only rarity counts, because a cause rarely resembles the question. */
import { hasWhole, rareHitsMax, type SourceRecord } from '../../../protocol/sources/index.ts';
import { groupRecords, type SourceAnswer } from '../client/index.ts';
import { type Find, foldRecord, isFailure, isLongDocument, isSameFile } from './find.ts';
import { type Clue, isCommit, listValues, subjectOf } from './list-clues.ts';

/** The text that has the clue counts too. */
export const hitsMax = { identifier: 4, compound: 4, value: 4, phrase: 3 } as const;
export const filesMax = 4;
/** The lines of one request are this close in time. */
const requestMs = 2_000;
/** Proxies commonly end a request after this time. */
const slowRequestMs = 60_000;

/** A phrase or value leads to a commit only by its subject, because diffs have most words. */
export const isWord = ({ kind }: Pick<Clue, 'kind'>) => kind === 'phrase' || kind === 'value';

export const listHits = ({ records }: SourceAnswer, clue: string) =>
  groupRecords(records.filter(({ identifier }) => identifier === clue));

/** A log's template counts once, and so do equal records and files on several hosts. */
export function countHits(answers: readonly SourceAnswer[], clue: string) {
  const groups = answers.flatMap((answer) => listHits(answer, clue));
  const passages = answers.reduce((sum, { passageCounts }) => sum + (passageCounts.get(clue) ?? 0), 0);
  const unsent = groups.map(({ 0: first, length }) => (first!.isLog ? 0 : (first!.count ?? length) - length));
  return {
    passages,
    texts: passages + new Set(groups.flat().map(foldRecord)).size + Math.max(0, ...unsent),
    files: passages + new Set(groups.map(([first]) => first!.file)).size,
  };
}

export const isRow = ({ place = '' }: SourceRecord) => place.startsWith('table ');

export const hasValue = ({ text }: SourceRecord, value: string) =>
  !isCommit(text) && listValues(text).some((candidate) => candidate.toLowerCase() === value.toLowerCase());

/** Whether a row has a foreign key to the parent's row. */
export function refersTo(record: SourceRecord, { fact }: Find, key: string): boolean {
  const table = /\btable (?:\w+\.)?(\w+)/.exec(fact.place ?? '')?.[1]?.toLowerCase();
  if (table === undefined || !isRow(record)) return false;

  if (record.foreignKeys !== undefined) {
    return Object.entries(record.foreignKeys).some(
      ([column, target]) =>
        target.toLowerCase() === table &&
        [key, JSON.stringify(key)].some((cell) => ` ${record.text} `.includes(` ${column}=${cell} `)),
    );
  }

  // Without a declaration, names decide: `user_id=1042` refers to the key 1042 of `users`.
  const cells = record.text.toLowerCase().matchAll(/\b(\w{3,40}?)_?id=(\d+)\b/g);
  return cells.some(([, name, value]) => value === key && table.startsWith(name!));
}

/** A cell that other rows of its table have too, such as a status, does not identify its row. */
export function isRepeatedCell(
  { text, kind }: Clue,
  parent: Find,
  answers: readonly SourceAnswer[],
): boolean {
  if (kind !== 'value' || parent.isLog) return false;
  return answers.some((answer) =>
    listHits(answer, text)
      .filter(([first]) => isSameFile(parent.fact, { by: answer.name, file: first!.file }))
      .filter((records) => !records.some((record) => refersTo(record, parent, text)))
      .some(([first]) => (first!.count ?? 1) > parent.parts.length),
  );
}

/** Whether a clue, such as a customer's id, occurs in few of a change's lines, and also in requests at other times. */
export function isRecurringDetail(
  { text, example }: Clue,
  { fact }: Find,
  answers: readonly SourceAnswer[],
): boolean {
  if (example === undefined) return false;

  const lines = answers.flatMap((answer) => listHits(answer, text).flat()).filter(({ isLog }) => isLog);
  const isShared = lines.some(({ file, count = 1 }) => file === fact.file && 2 * count >= example.count);
  return !isShared && lines.some(({ at = example.at }) => Math.abs(at - example.at) > slowRequestMs);
}

/**
 * The example of a change has details that its other lines lack, such as a client's address. In logs, those lead only to
 * the same request, or to the failures and rare lines of another kind of log. A recurring detail leads only to the request.
 */
export function selectRelated(
  { example, isRecurring }: Clue & { readonly isRecurring: boolean },
  { fact, peerKey }: Find,
  { name, placement }: SourceAnswer,
  records: readonly SourceRecord[],
): readonly SourceRecord[] {
  const { isLog, file, count = records.length } = records[0]!;
  if (example === undefined || !isLog) return records;

  const isSameRequest = ({ at = example.at }: SourceRecord) => Math.abs(at - example.at) <= requestMs;
  if (file === fact.file && name === fact.by) return records.filter(isSameRequest);
  if (file === fact.file && placement?.peerKey !== undefined && placement.peerKey === peerKey) return [];
  if (isRecurring) return records.filter(isSameRequest);
  return records.filter(
    (record) => count <= hitsMax.identifier || isSameRequest(record) || isFailure(record),
  );
}

/** Returns the records of one file to which the clue leads. `isValue` says that a phrase has proved to be a value. */
export function selectRecords(
  { text, kind, isValue }: Clue & { readonly isValue: boolean },
  parent: Find,
  records: readonly SourceRecord[],
  hits: ReturnType<typeof countHits>,
): readonly SourceRecord[] {
  const { isLog, count = records.length } = records[0]!;
  // A person who writes down an identifier or a value means it, so a sample of its lines is shown.
  const isMeant = !parent.isLog && (isLog || !parent.fact.isRecord);
  if (count > rareHitsMax && !isMeant) return [];

  // The number of a pull request or a section is also that of a row in every large table.
  const isFromBulk = isCommit(parent.fact.text) || isLongDocument(parent.fact);
  if (isFromBulk && kind === 'value' && /^\d+$/.test(text) && isRow(records[0]!)) return [];

  const named = records.filter((record) => !isCommit(record.text) || hasWhole(subjectOf(record.text), text));
  if (hits.texts <= hitsMax[kind]) return isWord({ kind }) ? named : records;

  // One request may write many kinds of line, in many logs.
  if (kind === 'identifier') return isCommit(records[0]!.text) && named.length > hitsMax[kind] ? [] : named;
  const isCommonPhrase = kind === 'phrase' && !isLog && count > hitsMax.phrase;
  if (hits.files > filesMax || isCommonPhrase) return [];
  const keepsAll = isLog && (isValue || kind !== 'phrase');
  return records.filter((record) => hasValue(record, text) || keepsAll);
}
