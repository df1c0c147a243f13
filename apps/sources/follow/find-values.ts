/**
 * Tells a value in a record, such as a user's name, from a word of its fixed wording. A value is a whole field, or other
 * records have something else in its place.
 */
import { indexOfWhole, type SourceRecord } from '../../../protocol/sources/index.ts';
import type { SourceAnswer } from '../client/index.ts';
import type { JobSources } from './open-sources.ts';

/** The wording before a value is at least this many times as frequent as the value. */
const wordingRatioMin = 3;
const wordingsMax = 8;

/** Returns those of the words that are a value in one of the answers. */
export async function findValues(
  sources: Pick<JobSources, 'ask'>,
  words: readonly string[],
  answers: readonly SourceAnswer[],
): Promise<ReadonlySet<string>> {
  const found = answers.map(async ({ owner, records }) => {
    const hits = records.filter(({ identifier = '' }) => words.includes(identifier)).map(readHit);
    const open = hits.filter(({ isField, wording }) => !isField && wording !== undefined);
    const identifiers = [...new Set(open.map(({ wording }) => wording!))].slice(0, wordingsMax);

    const canAsk = owner !== undefined && identifiers.length > 0;
    const [reply] = canAsk ? await sources.ask({ kind: 'lookup', identifiers }, owner) : [];
    const varies = (hit: (typeof hits)[number]) =>
      reply?.records.some(
        ({ identifier, file, count = 1 }) =>
          identifier === hit.wording && file === hit.file && count >= wordingRatioMin * hit.count,
      );
    return hits.filter((hit) => hit.isField || varies(hit)).map(({ word }) => word);
  });
  return new Set((await Promise.all(found)).flat());
}

function readHit({ text, identifier: word = '', file, count = 1, isLog }: SourceRecord) {
  const at = Math.max(0, indexOfWhole(text, word));
  const before = text.slice(Math.max(0, at - 60), at);
  const around = `${before.at(-1)}${text.slice(at + word.length, at + word.length + 2)}`;
  return {
    word,
    file,
    count,
    isField: /^(?:=|(["'])\1(?!:)|\(\)|\[\]|\/\/| \[\d)/.test(around),
    // Capitals mark a level or a component, after which any message may follow.
    wording: isLog ? /(?<!\S)\p{L}\p{Ll}* \p{Ll}+(?= $)/u.exec(before)?.[0] : undefined,
  };
}
