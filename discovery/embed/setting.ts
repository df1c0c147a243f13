/**
 * Finds words that describe the requester's own context. In "my bakery's invoices are late", "bakery" is not the skill
 * being sought, so it gets less weight.
 */
import { settingWords } from '../../protocol/text/common-words.ts';
import { clauseMark, type Token } from './tokenize.ts';

const owners: ReadonlySet<string> = new Set(['my', 'our', 'her', 'his', 'their']);
const runners: ReadonlySet<string> = new Set(['run', 'own', 'manage', 'lead', 'at', 'for']);

/** Reduces the weights of words that describe the requester's own context. It modifies `factors` in place. */
export function discountSettings(tokens: readonly Token[], factors: Float64Array, discount: number): void {
  for (let i = 0; i < tokens.length; i++) {
    if (settingWords.has(tokens[i]!) && isOwned(tokens, i)) factors[i]! *= discount;
  }
}

/** Whether a word names the requester's own business, as in "our shop", "I run a shop" or "for a family shop". */
function isOwned(tokens: readonly Token[], at: number): boolean {
  for (let back = 1; back <= 2; back++) {
    const before = tokens[at - back];
    if (before === undefined) return false;
    if (owners.has(before)) return true;
    if (before === 'a' || before === 'an') return runners.has(tokens[at - back - 1] ?? '');
    if (before === clauseMark) return false;
  }
  return false;
}
