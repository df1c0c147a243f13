/** How much a space stores, and the reserves that keep a full one usable. */
import type { Envelope } from '../messages.ts';

export const spaceLimits = { entriesMax: 10_000, bytesMax: 32 * 1024 * 1024 } as const;

/** In `ext` of the entry which says that the history lacks later posts. */
export const spaceFullMark = 'amp/space-full';

/** Up to which multiple of the limits each kind of entry is stored. No kind can use up the reserve of the next. */
export const limitFactors = {
  post: 1,
  ballot: 1.2,
  decided: 1.25,
  closing: 1.3,
  /** What another holder has stored. Several holders may fill the last places at once, and must still converge. */
  replicated: 1.5,
} as const;

export function limitFactorOf({ type, ext }: Envelope): number {
  if (type === 'ballot' || type === 'decided') return limitFactors[type];
  if (ext?.[spaceFullMark] === true) return limitFactors.decided;
  return type === 'leave' || type === 'dissolve' ? limitFactors.closing : limitFactors.post;
}
