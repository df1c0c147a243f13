/** Splits a compound request. As a whole it matches no single skill well, so each part is also compared separately. */
import { cutText } from '../text/cut-text.ts';

/** Limits. A text with more parts is assumed to describe one thing at length. */
const subrequestsMax = 8;
const charsMax = 1_000;
/** A shorter piece is the end of a list, and no step of its own. */
const clauseWordsMin = 3;

/** Beside documents, a skill must fit a clause this well. In a large catalogue, some skill fits any text weakly. */
export const strongFitMin = 0.5;

/** The instruction goes on after a quoted name, sentence or object. A longer text may have quotes of its own. */
const shortQuotation = /"[^"\n]{1,80}"|“[^“”\n]{1,80}”|«[^«»\n]{1,80}»|`[^`\n]{1,80}`|\{[^{}\n]{1,80}\}/g;

const conjunction = '(?:and|then|plus)';
const subrequestEnd = new RegExp(`[,;\\n]|[.?!]\\s|\\s${conjunction}\\s`, 'i');
const clauseEnd = new RegExp(`[;\\n]|(?<=[.?!])\\s|\\s(?:${conjunction}\\s)+`, 'i');

/**
 * Splits a compound request such as "Write a plan, and count the words". Returns an empty list for a single request.
 */
export function listSubrequests(request: string): readonly string[] {
  const wishes = request
    .slice(0, charsMax)
    .split(subrequestEnd)
    .map((piece) => piece.trim())
    .filter((piece) => piece !== '');
  return wishes.length < 2 ? [] : wishes.slice(0, subrequestsMax);
}

/** Splits a request into the steps that skills could do. A comma ends none, because the arguments of a step have commas. */
export function listClauses(request: string): readonly string[] {
  const clauses = cutText(request, charsMax)
    .split(clauseEnd)
    .map((piece) => piece.trim().replace(/,$/, ''))
    .filter((piece) => piece.split(/\s+/).length >= clauseWordsMin);
  return [...new Set(clauses)].slice(0, subrequestsMax);
}

/** The clauses of a request's instruction. A quotation, and what follows a colon or the first line, is material, whatever it mentions. */
export function listInstructions(request: string): readonly string[] {
  const unquoted = cutText(request.trim(), charsMax).replaceAll(shortQuotation, '…');
  return listClauses(unquoted.split(/:\s|\n|["“«`]/, 1)[0]!);
}

/** Whether a request has an instruction and any further piece, such as a second clause, "and book it" or material. */
export function mayBeCompound(request: string): boolean {
  const { length } = listInstructions(request);
  return length >= 2 || (length === 1 && listSubrequests(request).length >= 2);
}

/** The clauses of an instruction that are in no question. Evidence answers a question, and only an order can need more. */
export function listOrders(request: string): readonly string[] {
  const sentences = request.split(/(?<=[.!?？؟])\s/);
  return listInstructions(sentences.filter((sentence) => !/[?？؟]\s*$/.test(sentence)).join(' '));
}
