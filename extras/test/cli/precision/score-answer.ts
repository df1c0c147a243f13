/** Scores the text that a user sees. An item is a quotation with its "Source:" line. */
import type { Question } from './questions.ts';

export function scoreAnswer({ kind, facts }: Question, text: string) {
  const items = text.match(/^(?:>|```).*?^Source: [^\n]*/gms) ?? [];
  const keys = facts.map(({ key }) => new RegExp(key));
  const isRelevant = (item: string) => keys.some((key) => key.test(item));
  return {
    kind,
    isWhole: keys.every((key) => items.some((item) => key.test(item))),
    isFirstRelevant: isRelevant(items[0] ?? ''),
    saysNothing: items.length === 0 || text.startsWith('No source covers'),
    itemCount: items.length,
    relevantCount: items.filter(isRelevant).length,
    chars: text.length,
  };
}
