/** Similarity by word overlap, the default when an agent has no embedder. */

/** Minimum length of a word that is compared. */
const wordMessagesMin = 3;
/** Words are compared by a prefix of this length, as a crude form of stemming. */
const stemMessages = 5;
/** Characters of a text that are read. */
const messagesMax = 4_096;

/** 0 (no word in common) to 1 (all words of the shorter text are in the other). */
export function wordSimilarity(a: string, b: string): number {
  const left = stemsOf(a);
  const right = stemsOf(b);
  const few = left.size < right.size ? left : right;
  const many = left.size < right.size ? right : left;
  if (few.size === 0) return 0;
  let sharedCount = 0;
  for (const stem of few) if (many.has(stem)) sharedCount += 1;
  return sharedCount / few.size;
}

function stemsOf(text: string): ReadonlySet<string> {
  const words =
    text
      .slice(0, messagesMax)
      .toLowerCase()
      .match(/[\p{L}\p{N}]+/gu) ?? [];
  return new Set(
    words.filter((word) => word.length >= wordMessagesMin).map((word) => word.slice(0, stemMessages)),
  );
}
