/**
 * Decides which members of a large committee get a proposed value again. Every member sends each certificate to all
 * others, and the value is many times larger than the votes. Rule L6 in `protocol/consensus/README.md` has the reasons.
 */
import type { Did } from '../../../protocol/brand.ts';
import type { ConsensusMessage, Vote } from '../../../protocol/consensus/index.ts';

/** In a committee of up to this size, the copies cost little, and every certificate has its value. */
export const smallCommitteeMax = 7;

export class ValueHolders {
  readonly #latestVotes = new Map<Did, Pick<Vote, 'round' | 'value'>>();
  /** The kinds and rounds of the proposals and certificates that have gone out once. */
  readonly #sent = new Set<string>();

  /** The vote's signature is not checked, because a false vote deprives only its sender of the value. */
  noteVote(sender: Did, { round, value }: Vote): void {
    if (round >= (this.#latestVotes.get(sender)?.round ?? 0)) this.#latestVotes.set(sender, { round, value });
  }

  /** Returns what each member gets of a message for all. `undefined` means that it needs nothing. */
  planBroadcast(message: ConsensusMessage): (member: Did) => ConsensusMessage | undefined {
    if (message.type === 'proposal') {
      const { round, value } = message.proposal;
      const isRepeat = this.#noteSent(`proposal ${round}`);
      return (member) => {
        const vote = this.#latestVotes.get(member);
        return isRepeat && vote?.round === round && vote.value === value ? undefined : message;
      };
    }
    if (message.type !== 'certificate' || message.proposed === undefined) return () => message;

    const { kind, round, value } = message.certificate;
    const isRepeat = this.#noteSent(`${kind} ${round}`);
    const { proposed: _, ...bare } = message;
    return (member) => {
      const vote = this.#latestVotes.get(member);
      if (vote?.value === value) return bare;
      // A member that has not voted in this round yet is most likely about to read the proposal.
      return isRepeat || (vote !== undefined && vote.round >= round) ? message : bare;
    };
  }

  #noteSent(key: string): boolean {
    const isRepeat = this.#sent.has(key);
    this.#sent.add(key);
    return isRepeat;
  }
}
