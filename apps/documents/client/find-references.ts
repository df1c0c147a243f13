/** Looks for the documents that may amend or replace the best matches of a search. */
import type { Agent } from '../../../client/connection/index.ts';
import { mergeOwners } from '../../../protocol/privacy/index.ts';
import { splitWords } from './check/shared-words.ts';
import { tableName } from './file-schemas.ts';
import { isEarlierByText } from './later-versions.ts';
import { openingCharsMax, type Passage, relevantScoreMin, subjectCharsMax } from './passage.ts';
import { type SearchInit, searchDocuments } from './search-documents.ts';

/** The number of referring files for the best document, the second and the third. */
const fileCounts = [3, 2, 1];
/** A further document is followed if it has this share of the best score. */
const anchorShareMin = 0.8;
/** A file needs `scoreMin`. A file that names the document also needs `shareOfBestMin` of the best file's score. */
const scoreMin = 0.22;
const shareOfBestMin = 0.6;
const mentionMin = 0.4;
const alikeMax = 3;
/** A chain of amendments is followed this far, and only by number or title: a shared name or date is too vague. */
const furtherHopsMax = 2;
const furtherMentionMin = 0.9;

/** The file of the passage `by` names the file of the passage `named`. */
export interface Naming {
  readonly named: Passage;
  readonly by: Passage;
}

/**
 * Returns passages of files that refer to the best of `passages`, each with `refersTo`. For each document that is
 * referred to, `isLikelyChange` stays with the best file, and with the files that name its number. Each search has
 * its passage's label. `onNaming` also gets the files that rank too low to be returned.
 */
export async function findReferences(
  agent: Agent,
  question: string,
  passages: readonly Passage[],
  init: SearchInit,
  onNaming?: (naming: Naming) => void,
): Promise<readonly Passage[]> {
  const direct = passages.filter(
    ({ via, score }) => via === undefined && score >= anchorShareMin * passages[0]!.score,
  );
  const anchors = groupByFile(direct)
    .map(([best]) => best!)
    .filter(({ file }, at) => at === 0 || !tableName.test(file))
    .slice(0, fileCounts.length);
  const matches = passages.filter(
    ({ score, via }) => !via && score >= Math.max(relevantScoreMin, 0.6 * passages[0]!.score),
  );

  async function follow(anchor: Passage, at: number): Promise<readonly Passage[]> {
    const { file, title = '', text, opening = text } = anchor;
    const about = {
      file,
      title,
      opening: opening.slice(0, openingCharsMax).toWellFormed(),
      subject: describeSubject(question, anchor),
    };
    const label = mergeOwners([...(init.label ?? []), ...(anchor.label ?? [])]);
    // A request needs a text, although `about` says what is wanted.
    const result = await searchDocuments(agent, title.trim() || file.slice(-200), {
      ...init,
      about,
      label,
      isClue: anchor.label !== undefined,
      limit: 24,
      followLinks: false,
    });
    const others = result.passages.filter(
      (passage) => passage.agent !== anchor.agent || passage.file !== file,
    );
    for (const [by] of groupByFile(others.filter(isNaming))) onNaming?.({ named: anchor, by: by! });

    const good = groupByFile(others.filter(({ score }) => score >= scoreMin));
    // A file that is merely alike may be a replacement in other words, unless the question's own words have found it.
    const alike = good.filter(
      ([best]) =>
        !isNaming(best!) &&
        !matches.some((match) => match.file === best!.file && match.agent === best!.agent),
    );
    const naming = good.filter(
      ([best]) => isByNumber(best!) || (isNaming(best!) && best!.score >= shareOfBestMin * others[0]!.score),
    );
    const files = [
      ...naming.slice(0, fileCounts[at]),
      ...alike.slice(0, naming.length > 0 || at > 0 ? 1 : alikeMax),
    ];
    const isOriginal = (passage: Passage) => isEarlierByText(toHead(passage), toHead(anchor));
    const likely = files
      .filter(([best]) => best!.reference?.isLikelyChange && !isOriginal(best!))
      .filter(([best], rank) => rank === 0 || isByNumber(best!));
    return files.flatMap((own, rank) =>
      own.slice(0, isNaming(own[0]!) && rank < 2 ? 2 : 1).map(({ reference, ...passage }) => ({
        ...passage,
        ...(anchor.label && { label: mergeOwners([...anchor.label, ...(passage.label ?? [])]) }),
        ...(reference && { reference: { ...reference, isLikelyChange: likely.includes(own) } }),
        ...(isNaming({ reference }) && { refersTo: file }),
      })),
    );
  }

  const found = (await Promise.all(anchors.map(follow))).flat();
  // An amendment may itself be amended or withdrawn, by a file that names only that amendment.
  const isIn = (list: readonly Passage[], passage: Passage) =>
    list.some(({ agent: owner, file }) => owner === passage.agent && file === passage.file);
  const findChange = (list: readonly Passage[]) =>
    list.find(
      (passage) => (passage.reference?.isLikelyChange || isSurelyNaming(passage)) && !isIn(anchors, passage),
    );
  for (let hop = 0, change = findChange(found); change !== undefined && hop < furtherHopsMax; hop += 1) {
    const further = (await follow(change, 0)).filter(
      (passage) => isSurelyNaming(passage) && !isIn([...anchors, ...found], passage),
    );
    found.push(...further);
    change = findChange(further);
  }
  return found;
}

const isNaming = ({ reference }: Pick<Passage, 'reference'>) => (reference?.mention ?? 0) >= mentionMin;
/** Only a number or a code is surer than a title. */
const isByNumber = ({ reference }: Passage) => (reference?.mention ?? 0) > furtherMentionMin;
const isSurelyNaming = ({ reference }: Passage) => (reference?.mention ?? 0) >= furtherMentionMin;

const toHead = ({ file, title = '', text, opening = text }: Passage) => ({ file, title, opening });

const groupByFile = (passages: readonly Passage[]) => [
  ...Map.groupBy(passages, ({ agent, file }) => `${agent} ${file}`).values(),
];

/** The question, and the part of the passage that answers it: its heading and its two best sentences. */
function describeSubject(question: string, { heading = '', title, text }: Passage): string {
  const asked = new Set(
    splitWords(question)
      .filter(({ length }) => length > 3)
      .map((word) => word.slice(0, 5)),
  );
  const sentences = text
    .replaceAll(/^#.*\n/gm, '')
    // Splits after a sentence, at a blank line, and before a list item, a heading or a table row.
    .split(/(?<=[.!?。])\s+|\n(?=[-*#|\d]|\n)|\n(?=.*\|)/)
    .filter((sentence) => !sentence.startsWith('#'));
  const rate = (sentence: string) =>
    new Set(
      splitWords(sentence)
        .map((word) => word.slice(0, 5))
        .filter((word) => asked.has(word)),
    ).size + (/\d/.test(sentence) ? 0.5 : 0);
  const best = sentences.toSorted((a, b) => rate(b) - rate(a)).slice(0, 2);
  const parts = [
    question.slice(0, 300).replaceAll(/[?？؟]/g, '.'),
    heading === title ? '' : heading,
    ...best,
  ];
  return parts.join('\n').slice(0, subjectCharsMax).toWellFormed();
}
