/**
 * Keeps the words of one owner's private passages from reaching another owner. In a private job, an LLM may have copied
 * any word from such a passage. So an owner gets only words of the question, of open folders, and of its own replies.
 */
import type { Delegation } from '../../../protocol/privacy/index.ts';

/** By owner, and under `everybody` for the words that are not private. */
const vocabularies = new WeakMap<Delegation, Map<string, Set<string>>>();
const everybody = '';

/** Returns why `request` may not be sent to `owner`, or `undefined` if it may. */
export function findForeignWords(
  delegation: Delegation,
  owner: string,
  request: unknown,
): string | undefined {
  if (delegation.owners.every(({ agent }) => agent === owner)) return undefined;
  const known = [everybody, owner].map((key) => vocabularyOf(delegation, key));
  if (listWords(request).every((word) => known.some((words) => words.has(word)))) return undefined;
  return 'this job has read another owner’s private folder, so it may send this owner only words of the question and of this owner’s replies';
}

export function learnWords(delegation: Delegation, owner: string, reply: unknown): void {
  if (delegation.owners.length === 0) return;
  const isPrivate = delegation.owners.some(({ agent }) => agent === owner);
  const words = vocabularyOf(delegation, isPrivate ? owner : everybody);
  for (const word of listWords(reply)) words.add(word);
}

function vocabularyOf(delegation: Delegation, key: string): Set<string> {
  const all = vocabularies.get(delegation) ?? new Map([[everybody, new Set(listWords(delegation.request))]]);
  vocabularies.set(delegation, all);
  if (!all.has(key)) all.set(key, new Set());
  return all.get(key)!;
}

/** The words of all strings, except the `kind` of a request, which code chooses. */
function listWords(value: unknown): readonly string[] {
  if (typeof value === 'string')
    return (
      value
        .normalize('NFKC')
        .toLowerCase()
        .match(/[\p{L}\p{N}]+/gu) ?? []
    );
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([key, inner]) => (key === 'kind' ? [] : listWords(inner)));
}
