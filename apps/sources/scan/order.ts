/** What an operation gets in the thread or process that runs it. */
import type { Gap } from '../../../protocol/sources/index.ts';
import type { MaskInit } from '../../masking/credentials.ts';
import { type Input, kindOf } from '../kinds/index.ts';

export interface Order<Request> extends MaskInit {
  readonly request: Request;
  readonly inputs: readonly Input[];
  /** The gaps for anything that the share could not list. */
  readonly gaps?: readonly Gap[] | undefined;
  /** The columns that are masked until their owner consents, as `table.column`. */
  readonly waitingColumns?: readonly string[] | undefined;
  /** The same for a table that a query names, and that no input has. Names are in lower case. */
  readonly unreadTables?: ReadonlyMap<string, readonly Gap[]> | undefined;
  /** The owner has consented to queries. */
  readonly allowsQueries?: boolean | undefined;
  /** The deadline in Unix ms. The coverage names everything that is unread by then. */
  readonly deadlineAtMs: number;
}

export const lacksConsent = (input: Input, { allowsQueries }: Order<unknown>) =>
  kindOf(input).needsConsent === true && allowsQueries !== true;

export const noConsent = ({ file }: Input): Gap => ({
  severity: 'unread',
  text: `${file} gives only samples. Its owner can add it again with --include queries.`,
});

class TimeError extends Error {}

/** @throws Error once the order's time is used up */
export function checkTime({ deadlineAtMs }: Order<unknown>): void {
  if (Date.now() > deadlineAtMs) throw new TimeError('the time ran out. A shorter time window is faster');
}

export function describeReadError(error: unknown): string {
  // The messages of the file system name paths, and those of the CSV parser quote cells.
  const { code, message } = error as NodeJS.ErrnoException;
  return code === undefined || code === 'ERR_SQLITE_ERROR' ? message.split('\n', 1)[0]! : code;
}

export function describeUnread(name: string, error: unknown, effect = 'was not read completely'): Gap {
  return { severity: 'unread', text: `${name} ${effect}: ${describeReadError(error)}.` };
}

/** The same for a whole input. Its owner can accept damage, but not that the time has run out. */
export function describeUnreadInput(input: Input, error: unknown, effect?: string): Gap {
  const gap = describeUnread(input.file, error, effect);
  if (input.path === undefined || error instanceof TimeError) return gap;
  if (input.isAccepted) return { ...gap, severity: 'assumed' };
  return { ...gap, text: `${gap.text} If that lasts, its owner can repair the file, or use --accept.` };
}
