/** A model of one call for bids: the quickest promise wins, and a winner that has become busy declines. */
import type { MailItem } from '../../../../sim/light/index.ts';
import type { Crew } from './job-crew.ts';
import type { JobPart } from './job-plan.ts';

export interface ContractInit {
  readonly crew: Crew;
  readonly part: JobPart;
  readonly asker: number;
  /** The number of this call for bids on the part, starting at 1. */
  readonly attempt: number;
  readonly bidders: readonly number[];
  /** How long bids are waited for, and how long an agent thinks about one. */
  readonly bidWindowMs: number;
  readonly bidThinkMs: number;
  readonly onResult: () => void;
  /** Called if nobody bid or all winners declined. The requester may then call again. */
  readonly onFailure: () => void;
}

/** A bidder declines an award if its backlog has grown by this share of the part's duration since it bid. */
const busyShare = 0.5;

export class Contract {
  readonly thread: string;
  readonly #init: ContractInit;
  readonly #content: string;
  /** By bidder: the time that it has promised. */
  readonly #bids = new Map<number, number>();
  /** Each bidder's queueing time at the moment of its bid. */
  readonly #waits = new Map<number, number>();
  #isBidding = true;

  constructor(init: ContractInit) {
    const { crew, part, asker, bidders, bidWindowMs } = init;
    this.#init = init;
    this.#content = 'x'.repeat(part.bytes);
    this.thread = `part-${part.number}-call-${init.attempt}`;

    for (const bidder of bidders) this.#send(asker, bidder, 'cfp', this.#content);
    crew.world.after(asker, bidWindowMs, () => this.#award());
  }

  hear({ from, to, type, body }: MailItem): void {
    if (type === 'cfp') this.#bid(to);
    else if (type === 'bid' && this.#isBidding) this.#bids.set(from, body as number);
    else if (type === 'award') this.#work(to);
    else if (type === 'decline') this.#award();
    else if (type === 'result') this.#init.onResult();
  }

  #bid(bidder: number): void {
    const { crew, part, asker, bidThinkMs } = this.#init;
    crew.costMs += bidThinkMs;
    crew.world.after(bidder, bidThinkMs, () => {
      this.#waits.set(bidder, crew.waitOf(bidder));
      this.#send(bidder, asker, 'bid', Math.round(crew.waitOf(bidder) + crew.durationOf(bidder, part)));
    });
  }

  #award(): void {
    this.#isBidding = false;
    const [best] = [...this.#bids].sort(([, a], [, b]) => a - b);
    if (best === undefined) return this.#init.onFailure();

    this.#bids.delete(best[0]);
    this.#send(this.#init.asker, best[0], 'award');
  }

  #work(bidder: number): void {
    const { crew, part, asker } = this.#init;
    const durationMs = crew.durationOf(bidder, part);
    const isBusy = crew.waitOf(bidder) > this.#waits.get(bidder)! + busyShare * durationMs;

    if (isBusy) this.#send(bidder, asker, 'decline');
    else crew.occupy(bidder, durationMs, () => this.#send(bidder, asker, 'result', this.#content));
  }

  #send(from: number, to: number, type: string, body?: unknown): void {
    this.#init.crew.world.send(from, to, type, body, this.thread);
  }
}
