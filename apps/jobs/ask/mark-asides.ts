/** Most passages that only a name led to are unrelated to the question, and mislead a small LLM. */
import type { Evidence } from '../../../protocol/job/messages.ts';
import { findLaterVersions, findTitlesIn, type Passage, toBriefed } from '../../documents/client/index.ts';

/**
 * Marks the passages that were found indirectly as asides. Such a passage is no aside if the query or the
 * best direct matches have its title, or if it may amend another.
 */
export function markAsides(used: readonly Passage[], query: string): Evidence[] {
  const evidence = used.map(toBriefed);
  const direct = used.filter(({ via }) => via === undefined);
  const isNamed = findTitlesIn([query, ...direct.slice(0, 2).map(({ text }) => text)].join('\n'));
  const amending = findLaterVersions(evidence).map(({ later }) => later);
  return used.map((passage, at) => {
    const isWanted =
      direct.length === 0 ||
      direct.includes(passage) ||
      amending.includes(at) ||
      (isNamed(passage) && direct.every(({ file }) => file !== passage.file));
    return isWanted ? evidence[at]! : { ...evidence[at]!, isAside: true };
  });
}
