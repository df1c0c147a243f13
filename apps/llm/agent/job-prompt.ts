/** Contributions as text for a prompt, and the signal words of a reply. */
import type { Contribution } from '../../../protocol/job/job-view.ts';

/** Returns a contribution's text. For structured content it returns its text field, or else all of it. */
export function textOf(content: Contribution['content']): string {
  if (typeof content === 'string') return content;
  const text = content.markdown ?? content.text;
  return typeof text === 'string' ? text : JSON.stringify(content, null, 1);
}

/** Keywords with which a model replies on one line instead of writing a text. */
export const signalWords = { cannot: 'CANNOT' } as const;

/**
 * If the text starts with `word`, returns the rest of its first line. It tolerates the Markdown that small models add.
 */
export function lineAfter(word: string, text: string): string | undefined {
  return new RegExp(`^\\W*${word}\\b[\\s:*]*(.*)`).exec(text)?.[1]?.trim();
}
