/** Reports each kind of failure once, so that a failing model does not flood the terminal. */

import { BoundedSet } from '../../../../protocol/collections/bounded.ts';

/** Maximum problem kinds remembered. Beyond this, the oldest may be reported again. */
const kindsMax = 256;

/**
 * Wraps `tell` so that each kind of problem is reported once. Messages that differ only in numbers and ids are of one
 * kind.
 */
export function reportOnce(tell: (trouble: string) => void): (trouble: string) => void {
  const told = new BoundedSet<string>(kindsMax);
  return (trouble) => {
    const kind = trouble.replaceAll(/[0-9a-f]{8,}(-[0-9a-f]{4,})*|did:key:\w+|\d+/gi, '#').slice(0, 300);
    if (told.has(kind)) return;
    told.add(kind);
    tell(trouble);
  };
}
