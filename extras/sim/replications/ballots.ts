/** Runs simulated votes through the production ballot state machine. */
import { createHash } from 'node:crypto';
import type { Did } from '../../../protocol/brand.ts';
import {
  type Ballot,
  BallotMachine,
  type DecisionRecord,
  hashDecision,
} from '../../../protocol/decisions/index.ts';
import { encodeDid } from '../../../protocol/identity/did.ts';
import type { Verified } from '../../../protocol/signing/signing.ts';

const keys = { hash: (bytes: Uint8Array) => new Uint8Array(createHash('sha256').update(bytes).digest()) };

/** A yes-or-no question for a fixed number of voters. It can be decided many times. */
export class MajorityQuestion {
  readonly #decision: DecisionRecord;
  readonly #hash: string;

  constructor(voterCount: number) {
    const voters = Array.from({ length: voterCount }, (_, voter) => numberedDid(voter));
    this.#decision = {
      record: 'decision',
      mesh: 'replication',
      space: 'commons',
      id: '0190a8f0-0000-7000-8000-000000000001',
      question: 'Which one?',
      options: ['right', 'wrong'],
      rule: { method: 'majority' },
      voters: voters.map((did) => ({ did, key: did, weight: 1 })),
      closesAt: 1000,
      asker: numberedDid(voterCount),
      sig: '',
    } as DecisionRecord;
    this.#hash = hashDecision(keys, this.#decision);
  }

  /** Casts the votes (true for the right option) and returns whether the right option won. */
  isRight(votes: readonly boolean[]): boolean {
    const machine = new BallotMachine(keys, { decision: this.#decision, restored: [] });
    votes.forEach((isRight, i) => {
      const ballot = {
        record: 'ballot',
        mesh: 'replication',
        space: 'commons',
        decision: this.#hash,
        voter: this.#decision.voters[i]!.did,
        choice: [isRight ? 'right' : 'wrong'],
        sig: String(i),
      } as Ballot as Verified<Ballot>;
      machine.step({ type: 'ballot-received', atMs: i + 1, ballot });
    });
    const effects = machine.step({ type: 'close', atMs: votes.length, tieBreakMs: 0 });
    const report = effects.find((effect) => effect.type === 'report-outcome');
    const outcome = report?.type === 'report-outcome' ? report.certificate.outcome : undefined;
    return outcome?.type === 'decided' && outcome.option === 'right';
  }
}

export function numberedDid(number: number): Did {
  const bytes = new Uint8Array(32);
  bytes[0] = number & 0xff;
  bytes[1] = number >> 8;
  return encodeDid(bytes);
}
