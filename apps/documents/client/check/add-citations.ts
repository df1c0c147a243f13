/** Cites the source that a sentence repeats, where the LLM left the citation out. */
import { type CheckInit, cacheFacts } from './check-citations.ts';
import { listCitations, listMarker, splitSentences, withoutCode } from './citations.ts';
import { isStated } from './compare-facts.ts';
import { findFacts } from './facts.ts';
import { measureShare, splitWords } from './shared-words.ts';

/** The share of a sentence's words that its source must have. A number or date that the source states is evidence too. */
const shareMin = { words: 0.8, withFact: 0.4, subject: 0.2 };
/** A shorter reply, such as a greeting, has its words in some source by chance. It must occur there as a whole. */
const wordsMin = 3;
const phraseCharsMin = 4;

/** The first text of `background` is the question. Of equally good sources, the first is cited. */
export function addCitations(
  answer: string,
  { sources, background: [question = ''] = [] }: CheckInit,
): string {
  const prose = withoutCode(answer);
  const factsOf = cacheFacts(sources);
  const citedAnywhere = listCitations(prose);
  const asked = new Set(splitWords(question));

  function findOrigin(claim: string): number | undefined {
    const facts = findFacts(claim);
    const words = splitWords(claim);
    const ownCount = words.filter((word) => !asked.has(word)).length;
    const isNew = facts.map((fact) => !isStated(fact, factsOf(question)));
    const shares = sources.map((text) => {
      if (ownCount === 0 || facts.some((fact, at) => isNew[at] && !isStated(fact, factsOf(text)))) return 0;
      // A number may be written in another notation.
      const rest = facts.reduce((left, fact) => left.replace(fact.phrase ?? fact.text, ' '), claim);
      if (facts.some(({ form, units }, at) => isNew[at] && (form !== 'word' || units))) {
        const share = measureShare(rest, question, [text]);
        // Among sources with the same number, the one about the question's subject is meant.
        const subject = measureShare(`${rest} ${question}`, '', [text]);
        return share < shareMin.withFact || subject < shareMin.subject ? 0 : share + subject;
      }
      const phrase = words.join(' ');
      const isLong = ownCount >= wordsMin || words.length > ownCount;
      const isWhole =
        (words.length > 1 || measureShare(question, '', [text]) >= shareMin.subject) &&
        phrase.length >= phraseCharsMin &&
        ` ${splitWords(text).join(' ')} `.includes(` ${phrase} `);
      const share = measureShare(claim, question, [text]);
      const isOnSubject = ownCount >= wordsMin || measureShare(claim, '', [text]) >= shareMin.withFact;
      const isParaphrase = isLong && isOnSubject && share >= shareMin.words;
      return isWhole || isParaphrase ? share + measureShare(claim, '', [text]) : 0;
    });
    const best = Math.max(0, ...shares);
    // A sentence of a source that the answer cites elsewhere is checked against that source.
    return best === 0 || citedAnywhere.some((number) => shares[number - 1]! > 0)
      ? undefined
      : shares.indexOf(best) + 1;
  }

  return splitSentences(prose)
    .filter(({ text, cited }) => cited.length === 0 && !/^\s*#|:\W*$/.test(text))
    .reduceRight((whole, { text, end }) => {
      const number = findOrigin(text.replace(listMarker, ''));
      const at = end - (/[.!。]$/.test(whole.slice(0, end)) ? 1 : 0);
      return number === undefined ? whole : `${whole.slice(0, at)} [${number}]${whole.slice(at)}`;
    }, answer);
}
