/** The requester's side of a coalition's space. It exists only once a winner needs it. */
import { auctionMark } from '../../../protocol/auction/index.ts';
import type { Did, MessageId } from '../../../protocol/brand.ts';
import { toBase64Url } from '../../../protocol/bytes.ts';
import { coalitionSizeMax, outcomeDomain, type UnsignedOutcome } from '../../../protocol/coalition/index.ts';
import { signingBytes } from '../../../protocol/signing/canonical.ts';
import { type Agent, type Delivered, sendOrReport } from '../../connection/index.ts';

export class CoalitionSpace {
  /** Only these may ask for an invitation. */
  readonly #winners = new Set<Did>();
  readonly #agent: Agent;
  readonly #id: MessageId;
  readonly #goal: string;
  readonly #policy: Readonly<Record<string, unknown>> | undefined;
  readonly #invited = new Set<Did>();
  readonly #joined = new Set<string>();
  readonly #askers = new Set<Did>();
  readonly #endings: (() => void)[];

  constructor(agent: Agent, id: MessageId, goal: string, policy?: Readonly<Record<string, unknown>>) {
    this.#policy = policy;
    this.#agent = agent;
    this.#id = id;
    this.#goal = goal;
    this.#endings = [agent.on('message', (message) => this.#receive(message))];
  }

  get isOpen(): boolean {
    return this.#invited.size > 0;
  }

  /** Once one winner has asked for the space, all are invited. */
  addWinner(winner: Did): void {
    this.#winners.add(winner);
    if (this.#askers.size > 0 && this.#invited.size < coalitionSizeMax) this.invite(winner);
  }

  /** The thread tells an invitation to work from one to a vote. */
  invite(to: Did): void {
    if (this.#invited.has(to)) return;
    this.#invited.add(to);
    void sendOrReport(this.#agent, {
      type: 'invite',
      to,
      space: this.#id,
      thread: this.#id,
      goal: this.#goal,
      ...(this.#policy && { policy: this.#policy }),
      ext: { [auctionMark]: this.#winners.size },
    });
  }

  /** For an invitation that a seat sends. */
  noteInvited(agent: Did): void {
    this.#invited.add(agent);
  }

  /** Calls `end` when the coalition is over. */
  untilClosed(end: () => void): void {
    this.#endings.push(end);
  }

  #inviteWinners(asker: Did): void {
    // An invitation that has overtaken the winner's part was ignored.
    if (!this.#askers.has(asker) && !this.#joined.has(asker)) this.#invited.delete(asker);
    this.#askers.add(asker);
    for (const winner of [asker, ...this.#winners].slice(0, coalitionSizeMax)) this.invite(winner);
  }

  #receive({ type, from, space, ext }: Delivered): void {
    if (!this.#winners.has(from as Did)) return;
    if (type === 'progress' && ext?.[auctionMark] === this.#id) this.#inviteWinners(from as Did);
    if (type !== 'accept' || space !== this.#id) return;

    if (this.#joined.size === 0) {
      void sendOrReport(this.#agent, { type: 'broadcast', space, query: this.#goal });
    }
    this.#joined.add(from);
  }

  /** The node derives the coalition's record from the outcome. Resolves with that, signed if the agent has its key. */
  async close(reason: string, unsigned: UnsignedOutcome | undefined, staysOpen = false) {
    for (const end of this.#endings) end();
    const sig = unsigned && (await this.#agent.sign(signingBytes(outcomeDomain, unsigned)));
    const outcome = sig ? { ...unsigned, sig: toBase64Url(sig) } : unsigned;
    if (!this.isOpen || staysOpen) return outcome;

    const dissolve = { type: 'dissolve', space: this.#id, reason, ...(outcome && { outcome }) } as const;
    for (const to of this.#invited) {
      if (!this.#joined.has(to)) void sendOrReport(this.#agent, { ...dissolve, to });
    }
    await sendOrReport(this.#agent, dissolve);
    return outcome;
  }
}
