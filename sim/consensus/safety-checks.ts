/**
 * Safety invariants, checked independently of the code under test. Honest members never sign conflicting messages,
 * persist each message before sending it, are never accused, and all decide the same valid value with a full
 * certificate.
 */
import type { Did, Sha256 } from '../../protocol/brand.ts';
import type {
  ConsensusInstance,
  ConsensusMessage,
  Decision,
  Undecided,
} from '../../protocol/consensus/index.ts';
import type { FakeKeys } from './fake-keys.ts';
import type { Host } from './host.ts';

export interface CheckedParts {
  readonly instance: ConsensusInstance;
  readonly keys: FakeKeys;
  readonly valueIdOf: (value: unknown) => Sha256;
}

export class SafetyChecks {
  readonly violations: string[] = [];
  readonly #parts: CheckedParts;
  readonly #slots = new Map<string, string>();
  #firstDecision: Decision | undefined;

  constructor(parts: CheckedParts) {
    this.#parts = parts;
  }

  violate(what: string): void {
    this.violations.push(what);
  }

  /**
   * Checks that an honest member persisted a message before sending it, and that it does not conflict with an earlier
   * one.
   */
  checkOwnWords(host: Host, message: ConsensusMessage): void {
    if (message.type !== 'vote' && message.type !== 'proposal' && message.type !== 'undecided') return;
    const proposal = message.type === 'proposal' ? message.proposal : undefined;
    const own = message.type === 'vote' ? message.vote : proposal;
    const { sig, round } = own ?? (message as { undecided: Undecided }).undecided;
    if (!host.rows.some((row) => row.includes(sig))) {
      this.violate(`member ${host.member} sent a ${message.type} before it was on disk`);
    }
    const slot = message.type === 'vote' ? `${message.vote.type}/${round}` : `${message.type}/${round}`;
    const key = `${host.member}/${slot}`;
    const before = this.#slots.get(key);
    if (before !== undefined && before !== sig) this.violate(`member ${host.member} signed ${slot} twice`);
    this.#slots.set(key, sig);
  }

  checkOutcome(host: Host, decision: Decision): void {
    if (host.decision !== undefined && decidedValue(host.decision) !== decidedValue(decision)) {
      this.violate(`member ${host.member} changed its decision`);
    }
    this.#checkDecision(decision);
    this.#firstDecision ??= decision;
    if (decidedValue(decision) !== decidedValue(this.#firstDecision)) {
      this.violate(`disagreement: ${decidedValue(this.#firstDecision)} and ${decidedValue(decision)}`);
    }
  }

  /** Verifies the certificate independently of the code under test. */
  #checkDecision({ certificate, proposed }: Decision): void {
    const signers = new Set<string>();
    for (const vote of certificate.votes) {
      const fits = vote.round === certificate.round && vote.value === certificate.value;
      if (!fits || vote.type !== 'precommit' || !this.#parts.keys.verify(vote)) {
        this.violate('a bad vote decided');
      }
      if (!this.#parts.instance.indexes.has(vote.voter)) this.violate('a stranger decided');
      signers.add(vote.voter);
    }
    if (signers.size * 3 <= 2 * this.#parts.instance.members.length) {
      this.violate(`${signers.size} of ${this.#parts.instance.members.length} decided`);
    }
    if (this.#parts.valueIdOf(proposed.value) !== certificate.value) {
      this.violate('the decided value has another id');
    }
    if (String(proposed.value).startsWith('bad')) this.violate('an invalid value was decided');
  }

  checkCulprit(culprit: Did, hostsOf: readonly (readonly Host[])[]): void {
    const member = this.#parts.instance.indexes.get(culprit)!;
    if (hostsOf[member]!.some((host) => host.isHonest)) this.violate(`honest member ${member} was accused`);
  }
}

function decidedValue(decision: Decision): string {
  return String(decision.proposed.value);
}
