import { listTerms } from '../../../../discovery/internal.ts';
import { stemAll } from './words.ts';

/** The stems of a text's content words. Each weight grows with the logarithm of its count. */
export function countTerms(text: string): ReadonlyMap<string, number> {
  const terms = [...listTerms(text)];
  const [whole = '', ...stems] = stemAll([text, ...terms.map(([term]) => term)]);
  return new Map(stems.map((stem, at) => [stem, terms[at]![1] * Math.log(whole.split(stem).length)]));
}
