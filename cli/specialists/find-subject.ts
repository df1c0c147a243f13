/** Groups requests by subject, with average linkage. */
import type { TextSimilarity } from '../../protocol/attention/index.ts';

/** A subject needs more than ten different requests. */
export const subjectSizeMin = 11;
/** The least mean similarity of a request to the others of its subject. */
const linkMin = 0.25;

export function belongsTo(request: string, subject: readonly string[], similarity: TextSimilarity): boolean {
  return subject.reduce((sum, other) => sum + similarity(request, other), 0) >= linkMin * subject.length;
}

/** Returns the requests on the subject of `latest`, if they are enough. */
export function findSubject(
  latest: string,
  earlier: readonly string[],
  similarity: TextSimilarity,
): readonly string[] | undefined {
  const subject = [latest];
  const sums = new Map(earlier.filter((other) => other !== latest).map((other) => [other, 0]));

  while (sums.size > 0) {
    for (const [text, sum] of sums) sums.set(text, sum + similarity(text, subject.at(-1)!));
    const [nearest, sum] = [...sums].reduce((best, sum) => (sum[1] > best[1] ? sum : best));
    if (sum < linkMin * subject.length) break;

    subject.push(nearest);
    sums.delete(nearest);
  }
  return subject.length >= subjectSizeMin ? subject : undefined;
}
