/**
 * Finds negated parts of a text. "Not payroll" and "rather than a lawyer" name an unwanted skill, whereas "does not
 * start" and "no hot water" describe the problem and count normally.
 */
import { stopWords } from '../../protocol/text/common-words.ts';
import { clauseMark, type Token } from './tokenize.ts';

/** The number of content words that one negation covers, about a noun phrase. */
const reachWordsMax = 4;

/** Returns a weight for each token: 1, or `negated` if the token is in the scope of a negation. */
export function phraseScopes(tokens: readonly Token[], negated: number): Float64Array {
  const scopes = new Float64Array(tokens.length).fill(1);
  for (let i = 0; i < tokens.length; i++) {
    const length = openerLength(tokens, i);
    if (length === 0) continue;
    let reach = reachWordsMax;
    for (let at = i + length; at < tokens.length && reach > 0; at++) {
      const token = tokens[at]!;
      if (token === clauseMark || scopeEnders.has(token)) break;
      scopes[at] = negated;
      if (!stopWords.has(token)) reach--;
    }
  }
  return scopes;
}

const scopeEnders: ReadonlySet<string> = new Set([
  'but',
  'just',
  'only',
  'because',
  'so',
  'who',
  'that',
  'which',
  'and',
]);

/** Words before "not" that make it part of a problem description, as in "is not working". */
const statementBefore: ReadonlySet<string> = new Set(
  'is are was were am be been do does did will would can could should has have had may might must it'.split(
    ' ',
  ),
);

function openerLength(tokens: readonly Token[], i: number): number {
  const token = tokens[i];
  const next = tokens[i + 1];
  const after = tokens[i + 2];
  if (token === 'not') {
    return !statementBefore.has(tokens[i - 1] ?? clauseMark) && next !== 'only' && next !== 'sure' ? 1 : 0;
  }
  if (token === 'rather' && next === 'than') return 2;
  if (token === 'instead' && next === 'of') return 2;
  if (token === 'other' && next === 'than') return 2;
  if (token === 'except' || token === 'excluding') return 1;
  if (token === 'nothing' && next === 'to' && after === 'do') return 4;
  const isWish = (word: string | undefined) => word === 'want' || word === 'need';
  if ((token === 'dont' || token === 'doesnt') && isWish(next)) return 2;
  if (token === 'do' && next === 'not' && isWish(after)) return 3;
  return 0;
}
