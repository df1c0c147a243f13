/**
 * Whether two questions ask the same. Nearness in meaning cannot tell: "the highest price in May" lies nearer to "the
 * lowest price in May" than to most of its own rewordings. So every word must have its counterpart in the other
 * question. In doubt they differ, which costs a job and never a wrong answer.
 */
import {
  aboutWords,
  constructions,
  deeds,
  fleeting,
  inquiry,
  wordings,
  wordingWordsMax,
} from './wordings.ts';

/** A longer request holds material beside the question. Judgement. */
const rewordedCharsMax = 400;

/** Whether an answer to it may be given again: it asks for knowledge, and not of the moment. */
export function isLasting(question: string): boolean {
  const asksPlainly = /[?？]\s*$/.test(question) && !/\b(you|please)\b/i.test(question);
  const isOneQuestion = /^(what|which|who|where|when|why|how)\b[^.?!;,]*\??$/i.test(question);
  return (
    (asksPlainly || inquiry.test(question)) &&
    !fleeting.test(question) &&
    (isOneQuestion || !deeds.test(question))
  );
}

/** Equal for questions that are the same, and for few others: what answers are filed under. */
export function listQuestionTerms(question: string): readonly string[] {
  return readTerms(question)
    .filter((term) => term !== 'of')
    .sort();
}

export function isSameQuestion(one: string, other: string): boolean {
  const [left, right] = [one, other].map((question) => listReadings(readTerms(question)));
  return left!.includes(right![0]!) || right!.includes(left![0]!);
}

/** The terms as they stand, and without one "of": "average of price" is "average price", "capital of France" is "France capital". */
function listReadings(terms: readonly string[]): readonly string[] {
  const readings = terms.flatMap((term, at) => {
    const [before, after] = [terms[at - 1], terms[at + 1]];
    if (term !== 'of' || before === undefined || after === undefined || /\d/.test(before + after)) return [];
    return [
      /^(average|total|maximum|minimum|median)$/.test(before)
        ? terms.toSpliced(at, 1)
        : terms.toSpliced(at - 1, 3, after, before),
    ];
  });
  return [terms, ...readings].map((reading) => reading.join(' '));
}

function readTerms(question: string): string[] {
  const text = question.normalize('NFC').trim();
  if (
    text.length > rewordedCharsMax ||
    /["“„«`:\n]|(^|\s)['‘]|\bmean\W*$/.test(text) ||
    aboutWords.test(text)
  )
    return [text];
  const words = text.split(/(?<=\p{L}[.?!])\s+/u).flatMap(splitSentence);
  const terms: string[] = [];
  for (let at = 0; at < words.length; ) {
    let count = Math.min(wordingWordsMax, words.length - at);
    const wording = () => words.slice(at, at + count).join(' ');
    while (count > 1 && !wordings.has(wording())) count--;
    const term = wordings.get(wording());
    if (term !== '-') terms.push(term ?? wording());
    at += count;
  }
  // "Is the pump broken?" wants a yes or no, "Which pump is broken?" does not.
  const isYesOrNo =
    /^(is|are|does|do(?! you know)|has|have)\b(?! anything| there (anything|(any )?(outliers|anomalies)))/i.test(
      text,
    );
  const said = constructions.reduce((sofar, [form, plain]) => sofar.replace(form, plain), terms.join(' '));
  return terms.length === 0 ? [text] : [...(isYesOrNo ? ['whether'] : []), ...said.split(' ')];
}

/** Words and signs. A capital inside a sentence stays, so that no name is taken for a word: "Max", "The Who". */
function splitSentence(sentence: string): string[] {
  const plain = sentence
    .replace(/(\?|\.|(?<=\p{L}{2})!)+$/u, '')
    .replace(/^\p{Lu}(?=\p{Ll})|\bI(?=['’]d| \p{Ll})/gu, (letter) => letter.toLowerCase())
    .replace(/^((?:in|for|per|on) [^,]+), (.+)$/, '$2 $1')
    .replace(/(?<=\p{L})['’]s\b|(?<=\p{L})['’](?=\p{L})|,(?= please)|(?<=please),/gu, '');
  return plain.match(/[\p{L}\p{M}\p{N}_]+(?:[-./][\p{L}\p{N}_]+)*|\S/gu) ?? [];
}
