/**
 * An index for correcting typos by symmetric deletion (Garbe 2012): it maps each word with one character removed to the
 * word. The variants are not stored. Each four-byte slot of an open-addressing table holds a word index and a character
 * position.
 */
import { hashText } from './hash.ts';

/** Longer words are not indexed, because the character position has six bits. */
const charsMax = 63;

export interface Deletions {
  /** The first word that becomes `text` when one character other than its first is removed. */
  get(text: string): string | undefined;
}

export function indexDeletions(words: readonly string[]): Deletions {
  const indexed = words.filter((word) => word.length <= charsMax);
  const count = indexed.reduce((sum, word) => sum + word.length - 1, 0);
  // At most half full, so that a look-up ends after a slot or two.
  const slotCount = 2 ** (32 - Math.clz32(2 * count));
  // A slot holds a word's index, and in its low 6 bits the position of the deleted character. A free slot is -1.
  const slots = new Int32Array(slotCount).fill(-1);
  const textAt = (slot: number) => leaveOut(indexed[slots[slot]! >>> 6]!, slots[slot]! & charsMax);
  /** The slot of the text, or the free one where it belongs. */
  function find(text: string): number {
    let slot = hashText(text, 0) & (slotCount - 1);
    while (slots[slot] !== -1 && textAt(slot) !== text) slot = (slot + 1) & (slotCount - 1);
    return slot;
  }
  for (const [index, word] of indexed.entries()) {
    for (let char = 1; char < word.length; char++) {
      const slot = find(leaveOut(word, char));
      if (slots[slot] === -1) slots[slot] = (index << 6) | char;
    }
  }
  return {
    get(text) {
      const slot = find(text);
      return slots[slot] === -1 ? undefined : indexed[slots[slot]! >>> 6];
    },
  };
}

export function leaveOut(word: string, char: number): string {
  return word.slice(0, char) + word.slice(char + 1);
}
