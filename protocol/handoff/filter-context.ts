/** Selects the context that accompanies a handed-off task, by relevance to the receiver and by visibility. */
import * as z from 'zod';
import * as f from '../message-fields.ts';

export const contextEntrySchema = z.strictObject({
  /** Topic tags, matched against the skills of the receiver and the task. */
  tags: z.array(f.line).max(32),
  /** Who may see the entry. `private` entries are never sent. */
  audience: z.enum(['any', 'team', 'private']),
  content: f.content,
});
export type ContextEntry = Readonly<z.infer<typeof contextEntrySchema>>;

export interface ContextFilter {
  readonly full: boolean;
  readonly tags: readonly string[];
  readonly isTeammate: boolean;
  /** Size limit in UTF-16 code units of JSON. The newest entries take priority. */
  readonly lengthMax: number;
}

/** Returns the permitted, relevant entries in their original order. The oldest are dropped if they do not fit. */
export function filterContext(
  entries: readonly ContextEntry[],
  filter: ContextFilter,
): readonly ContextEntry[] {
  const shown = entries.filter((entry) => {
    if (entry.audience === 'private' || (entry.audience === 'team' && !filter.isTeammate)) return false;
    return filter.full || entry.tags.length === 0 || entry.tags.some((tag) => filter.tags.includes(tag));
  });
  let capacity = filter.lengthMax;
  const kept: ContextEntry[] = [];
  for (const entry of [...shown].reverse()) {
    capacity -= JSON.stringify(entry).length;
    if (capacity < 0) break;
    kept.unshift(entry);
  }
  return kept;
}
