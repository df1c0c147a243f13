/** Tells readers and the owner what waits for consent. */
import type { Gap } from '../../../protocol/sources/index.ts';
import { listNames } from '../client/describe-coverage.ts';

const namedMax = 4;

/** `names` are files, or columns as `table.column`. */
export function toWaitingGaps(names: readonly string[]): Gap[] {
  if (names.length === 0) return [];
  const text = `Withheld until its owner consents: ${listNames(names, namedMax)}. "ampmesh status" there has the command.`;
  return [{ severity: 'unread', text }];
}

export function adviseOnWaiting(names: readonly string[], command: string): string | undefined {
  if (names.length === 0) return undefined;
  const rest = names.length > namedMax ? ` To list all, run: ${command} --dry-run.` : '';
  return `Withheld, because your consent does not cover it: ${listNames(names, namedMax)}.${rest} Mask or exclude what must stay private, and then run: ${command}`;
}
