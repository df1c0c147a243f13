/** Finds names in a text by their shape alone: runs of capitalised words, and codes such as `KV-2290`. */

import { weightOf } from '../../../../discovery/internal.ts';
import { nameCharsMax } from '../../client/index.ts';

const capitalised = String.raw`(?:\p{Lu}\.(?= ?\p{Lu})|\p{Lu}[\p{L}\p{M}\d]*(?:[-/&'’][\p{Lu}\d][\p{L}\p{M}\d]*|-\p{Ll}+)*)`;
const run = `${capitalised}(?:(?: |(?<=\\.))${capitalised})*`;
/** Runs may be joined by short words, as in "Bank of the West" and "Ludwig van Beethoven". */
const joined = new RegExp(String.raw`(?<![\p{L}\p{N}])${run}(?:(?: \p{Ll}{1,3}){1,2} ${run})*`, 'gu');
const part = new RegExp(String.raw`(?<![\p{L}\p{N}])${run}`, 'gu');

/** Each occurrence of a name. A joined name is returned whole and in its parts. */
export function findNames(text: string): readonly string[] {
  // Finds the words in lower case, except parts of addresses and paths such as `ann@example.com`.
  const lowerCase = new Set(text.match(/(?<![\p{L}@./])\p{Ll}+(?![\p{L}@]|\.\p{L})/gu));
  const isOrdinary = (word: string) => weightOf(word.toLowerCase()) < 1 || lowerCase.has(word.toLowerCase());
  return (
    [...text.matchAll(joined)]
      .flatMap(([whole]) => {
        const parts = [...whole.matchAll(part)];
        const pairs = parts
          .slice(1)
          .map((next, at) => whole.slice(parts[at]!.index, next.index + next[0].length));
        return [...pairs, ...parts.map(([name]) => name)];
      })
      // The first word of a sentence has a capital letter too.
      .map((name) =>
        name.replace(/^(\p{L}+) (?:\p{Ll}+ )*/u, (start, first: string) =>
          weightOf(first.toLowerCase()) === 0 ? '' : start,
        ),
      )
      .filter((name) => name.length > 2 && name.length <= nameCharsMax && !isOrdinary(name))
  );
}
