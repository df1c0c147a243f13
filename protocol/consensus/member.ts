/** The state shared by the components of one member's state machine: settings, logs and the effect buffer. */
import { CompactMap } from '../collections/compact-map.ts';
import type { CancelTimer, SetTimer } from '../machine.ts';
import type { InstanceName } from './instance.ts';
import type { ConsensusComponents, ConsensusEffect, ConsensusInit } from './machine-types.ts';
import { polkaMessage } from './messages.ts';
import { ProposalLog } from './proposal-log.ts';
import type { ConsensusMessage, UnsignedProposal, UnsignedUndecided, UnsignedVote } from './records.ts';
import { RoundTimers } from './timers.ts';
import { VoteLog } from './vote-log.ts';
import { consensusBucket, type LogRow, rowKey } from './write-ahead-log.ts';

type Unsigned = UnsignedVote | UnsignedProposal | UnsignedUndecided;

export class Member {
  readonly init: ConsensusInit;
  /** This member's index in the roster, or -1 for an observer. */
  readonly self: number;
  readonly log: VoteLog;
  readonly proposals: ProposalLog;
  readonly timers: RoundTimers;
  /** False for a member that abstains. It follows the rounds and learns the outcome, but signs nothing. */
  mayVote: boolean;
  /** The timestamp of the current input. */
  atMs = 0;
  /** The number of log rows written, which is also the index of the next one. */
  rowCount = 0;
  #effects: ConsensusEffect[] = [];
  /** Pending signing requests by slot. A `signed` input that matches none of them is never sent. */
  readonly #unsigned = new CompactMap<string, Unsigned>();

  constructor(components: ConsensusComponents, init: ConsensusInit) {
    this.init = init;
    this.self = init.instance.indexes.get(init.self) ?? -1;
    this.mayVote = this.self >= 0 && init.memory.type !== 'lost';
    this.log = new VoteLog(init.instance);
    this.proposals = new ProposalLog(components, init.instance);
    const emit = (effect: SetTimer | CancelTimer) => this.emit(effect);
    this.timers = new RoundTimers(init.instance.instance, init.limits.timeouts, emit);
  }

  /** Starts a new step and returns the array that collects its effects. */
  begin(atMs: number): readonly ConsensusEffect[] {
    this.atMs = atMs;
    this.#effects = [];
    return this.#effects;
  }

  emit(effect: ConsensusEffect): void {
    this.#effects.push(effect);
  }

  /** Sends a message to all members. Observers send nothing. */
  send(message: ConsensusMessage): void {
    if (this.self >= 0) this.emit({ type: 'send-to-roster', message });
  }

  sendPolka(round: number, value: Parameters<typeof polkaMessage>[3]): void {
    this.send(polkaMessage(this.log, this.proposals, round, value));
  }

  write(row: LogRow): void {
    if (this.self < 0) return;
    const key = rowKey(this.init.instance.instance, this.rowCount++);
    this.emit({ type: 'persist', bucket: consensusBucket, key, value: JSON.stringify(row) });
  }

  /** Requests a signature. S3: each slot (round and type) has at most one pending request. */
  sign(slot: string, record: Unsigned): void {
    if (!this.mayVote || this.#unsigned.has(slot)) return;
    this.#unsigned.set(slot, record);
    this.emit({ type: 'sign', record });
  }

  /** Returns true, once, if a signed record matches the pending request for its slot. */
  settleSigning(slot: string, isSame: (asked: Unsigned) => boolean): boolean {
    const asked = this.#unsigned.get(slot);
    return asked !== undefined && isSame(asked) && this.#unsigned.delete(slot);
  }

  forgetUnsigned(): void {
    this.#unsigned.clear();
  }

  /** Returns the identifying fields that every record of the instance contains (S1). */
  name(): InstanceName {
    const { mesh, space, instance, roster } = this.init.instance;
    return { mesh, space, instance, roster };
  }
}
