/** Which requests are the same task. Evidence from one task gives no confidence in another. */
import { compareText } from '../bytes.ts';
import { hashShare } from '../collections/hash-share.ts';
import type { Asked } from './final-answers.ts';

/** Records and plans name a label by its position in this list, so that the order of the options does not matter. */
export function sortLabels(options: readonly string[]): readonly string[] {
  return options.toSorted((a, b) => compareText(a.toLowerCase(), b.toLowerCase()));
}

/**
 * A digest of the labels and, after a dot, of the question that all items share. That is the first paragraph of a
 * request that has an item after it, or in files. A request without labels has no task.
 */
export function identifyTask({ text, options }: Asked, hasItemFiles = false): string | undefined {
  if (options === undefined) return undefined;
  const [question = '', ...item] = text.trim().split('\n\n');
  const parts = [sortLabels(options).join('\n'), ...(hasItemFiles || item.length > 0 ? [question] : [])];
  const digestOf = (part: string) => hashShare(part.toLowerCase().replaceAll(/\s+/g, ' ').trim());
  return parts.map((part) => (digestOf(part) * 2 ** 32).toString(36)).join('.');
}

/** A request whose question and item cannot be told apart belongs to every task with its labels. */
export function isSameTask(a: string | undefined, b: string | undefined): boolean {
  if (a === undefined || b === undefined) return a === b;
  return a === b || a.startsWith(`${b}.`) || b.startsWith(`${a}.`);
}
