/** What an operation gets in the thread or process that runs it. */
import type { Gap } from '../../../protocol/sources/index.ts';
import type { MaskInit } from '../../host/release/credentials.ts';
import { type Input, kindOf } from '../kinds/index.ts';

export interface Order<Request> extends MaskInit {
  readonly request: Request;
  readonly inputs: readonly Input[];
  /** What the share could not list. */
  readonly gaps?: readonly Gap[] | undefined;
  /** The columns that are masked until their owner consents, as `table.column`. */
  readonly waitingColumns?: readonly string[] | undefined;
  /** The owner has consented to queries. */
  readonly allowsQueries?: boolean | undefined;
  /** Unix ms. What is unread by then is named in the coverage. */
  readonly deadlineAtMs: number;
}

export const lacksConsent = (input: Input, { allowsQueries }: Order<unknown>) =>
  kindOf(input).needsConsent === true && allowsQueries !== true;

export const noConsent = ({ file }: Input): Gap => ({
  severity: 'unread',
  text: `${file} gives only samples. Its owner can add it again with --include queries.`,
});

/** @throws Error once the order's time is used up */
export function checkTime({ deadlineAtMs }: Order<unknown>): void {
  if (Date.now() > deadlineAtMs) throw new Error('the time ran out. A shorter time window is faster');
}

export function describeUnread(name: string, error: unknown, effect = 'was not read completely'): Gap {
  // The messages of the file system name paths, and those of the CSV parser quote cells.
  const { code, message } = error as NodeJS.ErrnoException;
  const reason = code === undefined || code === 'ERR_SQLITE_ERROR' ? message.split('\n', 1)[0] : code;
  return { severity: 'unread', text: `${name} ${effect}: ${reason}.` };
}
