/**
 * Tells a variable of a record, such as a user's name, from a word of its template. A variable is a whole field, or the
 * rest of its template is much more frequent than it is.
 */
import { indexOfWhole, type SourceRecord, toTemplate } from '../../../protocol/sources/index.ts';
import type { SourceAnswer } from '../client/index.ts';
import type { JobSources } from './open-sources.ts';

const templateRatioMin = 3;
/** For each owner. Each costs a scan of its logs. */
const templatesMax = 3;
/** The character before a field, and the characters after it: `=x`, `"x"`, `(x)`, `[x]`, `/x/` and `x[12]`. */
const fieldDelimiters = /^(?:=|(["'])\1(?!:)|\(\)|\[\]|\/\/| \[\d)/;

/** Returns the words that are a variable in one of the answers. */
export async function findVariables(
  sources: Pick<JobSources, 'askAgain'>,
  words: readonly string[],
  answers: readonly SourceAnswer[],
): Promise<ReadonlySet<string>> {
  const variables = new Set<string>();

  async function examine({ owner, records }: SourceAnswer): Promise<void> {
    const hits = records.filter(({ identifier = '' }) => words.includes(identifier)).map(readHit);
    const fields = new Set(hits.filter(({ isField }) => isField).map(({ word }) => word));
    for (const word of fields) variables.add(word);
    if (owner === undefined) return;

    const unsure = hits.filter(({ isLog, word, rest }) => isLog && !fields.has(word) && rest.includes(' '));
    const byWord = new Map(unsure.sort((a, b) => a.count - b.count).map((hit) => [hit.word, hit]));
    for (const { word, rest, count } of [...byWord.values()].slice(0, templatesMax)) {
      const alike = await sources.askAgain(owner, { kind: 'match', text: rest });
      const isFrequent = (record: SourceRecord) => (record.count ?? 1) >= templateRatioMin * count;
      if (alike.some((record) => record.isLog && record.score === 1 && isFrequent(record))) {
        variables.add(word);
      }
    }
  }

  await Promise.all(answers.map(examine));
  return variables;
}

function readHit({ text, identifier: word = '', count = 1, isLog }: SourceRecord) {
  const start = Math.max(0, indexOfWhole(text, word));
  const end = start + word.length;
  return {
    word,
    count,
    isLog,
    isField: fieldDelimiters.test(text.charAt(start - 1) + text.slice(end, end + 2)),
    rest: toTemplate(text.slice(0, start) + text.slice(end)),
  };
}
