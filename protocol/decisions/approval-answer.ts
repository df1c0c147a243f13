/** How an approval request ended, as nodes store it and as the web UI and the command line name it. */
import type { Approval } from './records.ts';

export interface ApprovalAnswer {
  /** A withdrawn request has `deny`, so that readers that do not know `isWithdrawn` never take it for approved. */
  readonly verdict: 'approve' | 'deny';
  readonly option?: string;
  readonly reason?: string;
  /** Who answered: the name entered in the web UI, followed by the token's name. */
  readonly by?: string;
  readonly at: number;
  /** For a decision: the signed approval, which can be verified offline. */
  readonly approval?: Approval;
  /** The requester stopped waiting. The node does not know whether the action ran. */
  readonly isWithdrawn?: true;
  /** The requester says that it got this answer elsewhere. The node has not verified that. */
  readonly isReported?: true;
}

/** The start of the `reason` of a withdrawn request. */
export const withdrawnPrefix = 'withdrawn: ';

/** Returns the outcome of a request, a suffix that says who answered, and the option or reason. */
export function describeAnswer({ verdict, by, option, reason, isWithdrawn, isReported }: ApprovalAnswer) {
  if (isWithdrawn)
    return { outcome: 'Withdrawn', who: '', why: reason?.replace(withdrawnPrefix, '') ?? '' } as const;
  return {
    outcome: verdict === 'approve' ? 'Approved' : 'Denied',
    who: `${by ? ` by ${by}` : ''}${isReported ? ' (reported by the requester)' : ''}`,
    why: [option, reason].filter(Boolean).join(': '),
  } as const;
}

/** Describes an answer in one line, such as "Denied by ada: not today". */
export function summariseAnswer(answer: ApprovalAnswer): string {
  const { outcome, who, why } = describeAnswer(answer);
  return `${outcome}${who}${why && `: ${why}`}`;
}
