/** Masking makes different values equal, so a filter, a join or a distinct count on them is incomplete. */
import { oneLine } from '../models/fence.ts';
import type { Gap } from './coverage.ts';

/** A query may have changed the mask's case, and `field` drops its last bracket. */
export const hasMask = (value: string | null | undefined) => /\[credential(?:\]|$)/i.test(value ?? '');

/** Nothing of the value is left for a filter to test. */
export const isOnlyMask = (value: string | null | undefined) => /^\[credential\]?$/i.test(value ?? '');

export function describeMaskedComparison(columns: readonly string[]): Gap[] {
  if (columns.length === 0) return [];
  const names = oneLine([...new Set(columns)].join(', '), 200);
  const text = `Masked values of ${names} all look equal, so this filter, join or distinct count may be wrong. Use another column, or ask the owner to unmask it.`;
  return [{ severity: 'unread', text }];
}
