/** Decides whether a reply has a known answer. Trials, `eval` and feedback all use this. */
import { type Asked, readFinalAnswer } from './final-answers.ts';
import { findData, isSameData, isSameValue, listValues } from './marked-answers.ts';
import { isSameNumber, listNumbers, readBareNumber } from './numbers.ts';

/** The scripts that put spaces between words, and attach no particles to them. */
const wordPart = String.raw`[\p{sc=Latin}\p{sc=Cyrillic}\p{sc=Greek}\p{sc=Armenian}\p{sc=Georgian}\p{sc=Devanagari}\d]`;

/** Only the final answer counts, because the reasoning may name several. */
export function hasAnswer(question: Asked, reply: string, answer: string): boolean {
  const final = readFinalAnswer(question, reply);
  if (final === undefined) return false;
  const wanted = final.kind === 'option' ? readFinalAnswer(question, answer)?.value : undefined;
  if (wanted !== undefined || question.options !== undefined) return wanted === final.value;
  const wantedData = findData(answer);
  const data = wantedData && (findData(final.text) ?? final.data);
  if (
    wantedData !== undefined &&
    [data, findData(reply)].some((candidate) => isSameData(wantedData, candidate, true))
  ) {
    return true;
  }
  if (isSameValue(final.text, answer)) return true;
  if (final.kind === 'data') return listValues(final.data!).some((value) => holdsText(value, answer));
  // A marked list is one value, and not each of its elements. A quoted answer is meant letter for letter.
  if (final.kind === 'marked') {
    return !/^[[({]/.test(final.text) && !/^['"]/.test(answer) && holdsText(final.text, answer);
  }
  if (holdsText(final.text, answer)) return true;
  const areBothNumbers = readBareNumber(answer) && final.number;
  return !areBothNumbers && holdsText(final.opening ?? '', answer);
}

/** As whole words or numbers, in any case: "-42", "142" and "42.5" do not hold "42", and "1,250" holds "1250". */
export function holdsText(text: string, words: string): boolean {
  const wanted = readBareNumber(words);
  if (wanted !== undefined && !/\p{Sc}/u.test(words)) {
    // A number inside a word, as in "A42", is no number.
    const apart = text.replaceAll(/(?<![\d.])\p{sc=Latin}\d+/gu, ' ');
    return listNumbers(apart).some((number) => isSameNumber(number, wanted));
  }
  const escaped = RegExp.escape(words);
  const before = /^\d/.test(words) ? String.raw`(?<!\d[.,]|(?<![\p{L}\p{N}])[-−])` : '';
  const after = /\d$/.test(words) ? String.raw`(?![.,]\d*[1-9])` : '';
  if (new RegExp(`(?<!${wordPart})${before}${escaped}${after}(?!${wordPart})`, 'iu').test(text)) return true;
  const currency = /\p{Sc}/u.exec(words)?.[0];
  return wanted !== undefined && text.includes(currency!) && holdsText(text, wanted.key);
}
