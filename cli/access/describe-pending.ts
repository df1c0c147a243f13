import type { Pending } from '../../apps/sources/consent/list-pending.ts';
import { printableLine } from '../../protocol/formatting/printable.ts';

/** The list is never cut, because the owner decides by it. */
export function describePending(
  heading: string,
  { waiting = [], unmatchedMasks = [] }: Partial<Pending>,
): string[] {
  const items = waiting.map(({ name, coverage }) => (coverage ? `${name}: ${coverage}` : name));
  const warnings = unmatchedMasks.map(
    (mask) => `Warning: the column of the mask ${mask} is missing. If it was renamed, mask its new name.`,
  );
  return [
    ...(items.length > 0 ? [heading] : []),
    ...items.map((item) => `  ${printableLine(item)}`),
    ...warnings.map((warning) => printableLine(warning)),
  ];
}
