/** One member's decision. It is broadcast, resent to lagging members, and checked against conflicting decisions. */
import type { Did } from '../brand.ts';
import type { Member } from './member.ts';
import type { Certificate, ConsensusMessage, Evidence, ProposedValue } from './records.ts';
import type { Decision, LogRow } from './write-ahead-log.ts';

export class OwnDecision {
  readonly #member: Member;
  readonly #evidence: () => Iterable<Evidence>;
  readonly #answeredAtMs: number[];
  #decision: Decision | undefined;
  #isAlarmed = false;
  /** Doubles after each resend. Resending continues so that conflicting decisions are eventually detected. */
  #resendPeriodMs = 0;

  constructor(member: Member, evidence: () => Iterable<Evidence>) {
    this.#member = member;
    this.#evidence = evidence;
    this.#answeredAtMs = member.init.instance.members.map(() => Number.NEGATIVE_INFINITY);
  }

  get decision(): Decision | undefined {
    return this.#decision;
  }

  /** The decision, or undefined after a safety violation, when all messages become relevant again. */
  get settled(): Decision | undefined {
    return this.#isAlarmed ? undefined : this.#decision;
  }

  restoreRow(row: LogRow): void {
    if (row.type === 'decision') this.#decision = row.decision;
    if (row.type === 'alarm') this.#isAlarmed = true;
  }

  decide(certificate: Certificate, proposed: ProposedValue): void {
    this.#decision = { certificate, proposed };
    this.#member.forgetUnsigned();
    this.#member.timers.cancelAll();
    this.#member.write({ type: 'decision', decision: this.#decision });
    this.announce(this.#decision);
  }

  /** L6 c: reports the decision to the application and then broadcasts it. */
  announce(decision: Decision): void {
    this.#member.emit({ type: 'report-decision', decision });
    this.#answeredAtMs.fill(this.#member.atMs);
    this.#member.send({ type: 'certificate', ...decision });
    this.#member.timers.start('retention', this.#member.atMs + this.#member.init.limits.retentionMs);
    this.#scheduleResend(this.#member.init.limits.resendMs);
  }

  /**
   * S15: detects a conflicting decision without adopting it, and broadcasts all polkas so that all can find the
   * culprits.
   */
  checkAlarm(): void {
    const decision = this.#decision!;
    if (this.#isAlarmed) return;
    const conflict = this.#member.log.findConflict(decision.certificate.value);
    if (conflict === undefined) return;
    this.#isAlarmed = true;
    const conflicting = this.#member.log.certificate('decision', conflict.round, conflict.value);
    this.#member.write({ type: 'alarm', certificate: conflicting });
    this.#member.emit({ type: 'raise-alarm', decision, conflicting });
    this.#sendOutcome();
    this.#scheduleResend(this.#member.init.limits.resendMs);
  }

  /** Broadcasts the decision and, after a safety violation, all polkas and evidence. */
  #sendOutcome(): void {
    this.#member.send({ type: 'certificate', ...this.#decision! });
    if (!this.#isAlarmed) return;
    for (const { round, value } of this.#member.log.polkas()) this.#member.sendPolka(round, value);
    for (const evidence of this.#evidence()) this.#member.send({ type: 'evidence', evidence });
  }

  /** L6 d, L7: sends the decision to a member that is still voting. */
  answerLaggard(from: Did, message: ConsensusMessage): void {
    const index = this.#member.init.instance.indexes.get(from) ?? -1;
    if (!isFromUndecidedMember(message) || !this.mayAnswer(index, this.#member.atMs)) return;
    this.#answeredAtMs[index] = this.#member.atMs;
    this.#member.emit({
      type: 'send-to',
      member: from,
      message: { type: 'certificate', ...this.#decision! },
    });
  }

  mayAnswer(index: number, atMs: number): boolean {
    return (
      index >= 0 &&
      index !== this.#member.self &&
      atMs - this.#answeredAtMs[index]! >= this.#member.init.limits.resendMs
    );
  }

  /** Resends the outcome and doubles the resend interval. */
  resend(): void {
    this.#sendOutcome();
    this.#scheduleResend(2 * this.#resendPeriodMs);
  }

  #scheduleResend(periodMs: number): void {
    this.#resendPeriodMs = periodMs;
    this.#member.timers.start('resend', this.#member.atMs + periodMs);
  }
}

/** Whether the message shows that its sender has not decided yet. */
function isFromUndecidedMember(message: ConsensusMessage): boolean {
  if (message.type === 'evidence') return false;
  return message.type !== 'certificate' || message.certificate.kind !== 'decision';
}
