/** How an approval request ended, as nodes store it and as the web UI and the command line name it. */
import type { Approval } from './records.ts';

/** The identity behind an answer, as verified by the keepers or by the requester's node. */
export interface Approver {
  /** The DID of the machine, and its name. */
  readonly node: string;
  readonly machine?: string;
  readonly person?: string;
  /** The request names its approvers, and this is one of them. */
  readonly isListed?: true;
}

export interface ApprovalAnswer {
  /** A withdrawn request has `deny`, so that readers that do not know `isWithdrawn` never take it for approved. */
  readonly verdict: 'approve' | 'deny';
  readonly option?: string;
  readonly reason?: string;
  /** Who answered: the name entered in the web UI, followed by the token's name. */
  readonly by?: string;
  /** Absent in answers that a release before 0.9.0 has recorded. */
  readonly approver?: Approver;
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

/**
 * Names an approver, such as "dana on laptop". The answering node chooses `by`, so `by` never takes the place
 * of a verified name.
 */
export function nameApprover({ by = '', approver }: Pick<ApprovalAnswer, 'by' | 'approver'>): string {
  if (approver === undefined) return by;

  const { person, node, machine = `…${node.slice(-8)}` } = approver;
  const verified = person === undefined ? `machine ${machine}` : `${person} on ${machine}`;
  return ['', 'operator', person].includes(by) ? verified : `${verified}, as ${by}`;
}

/** Returns the outcome of a request, a suffix that says who answered, and the option or reason. */
export function describeAnswer(answer: ApprovalAnswer) {
  const { verdict, option, reason, isWithdrawn, isReported } = answer;
  const by = nameApprover(answer);
  if (isWithdrawn) {
    return { outcome: 'Withdrawn', who: '', why: reason?.replace(withdrawnPrefix, '') ?? '' } as const;
  }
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

export function withdrawalAt(
  at: number,
  why = 'the requester no longer waits for an answer here',
): ApprovalAnswer {
  return { verdict: 'deny', reason: withdrawnPrefix + why, at, isWithdrawn: true };
}
