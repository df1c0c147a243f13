/**
 * This node's slice of a budget that the keepers count, in one period. A call that the slice does not cover waits for a larger
 * one. While calls begin, the node keeps some budget in hand, and a second after the last one it gives that back.
 */
import type { Grant } from '../../protocol/budget/grants.ts';
import { type Position, type SendSliceRequest, SliceHolder } from '../../protocol/budget/slice-holder.ts';
import {
  addSpending,
  costRounding,
  findExcess,
  maxSpending,
  type Spending,
} from '../../protocol/budget/spending.ts';
import type { BudgetLimit } from '../../protocol/models/model-budgets.ts';
import type { Headroom } from './allowance.ts';

export interface LeasedBudgetInit {
  readonly send: SendSliceRequest;
  /** What this node has spent in the period, and that with the reservations of its running calls. */
  readSums(): { readonly used: Spending; readonly uses: Spending };
  /** The waiting calls must be judged again. */
  onAnswered(): void;
}

type Room = Pick<Headroom, 'free' | 'held' | 'isHeld' | 'outage'>;

/** A share of the remaining budget. A lost machine forfeits this share. */
const spare = 0.05;
/** Between two requests: while calls begin or end, while they wait for other nodes, and while they only run. */
const pauseMs = { busy: 1_000, lacking: 200, running: 30_000 };
/** For so long, a refusal of the keepers holds for further calls. A limit may be raised at any time. */
const verdictMs = 1_000;

export class LeasedBudget {
  limit: Spending = {};
  readonly #init: LeasedBudgetInit;
  readonly #holder: SliceHolder;
  #isAdopted = false;
  /** The largest call that has waited since the last request. */
  #wanted: Spending | undefined;
  #isBusy = false;
  #hasSpare = false;
  #isClosed = false;
  #updating: Promise<void> | undefined;
  #answeredAt = -Infinity;
  #outage: string | undefined;
  #timer: NodeJS.Timeout | undefined;
  #dueAt = Infinity;
  /** The latest that is known of what other nodes have spent. */
  #ofOthers: Spending = {};
  #readAt = -Infinity;

  constructor(init: LeasedBudgetInit) {
    this.#init = init;
    this.#holder = new SliceHolder(init.send, () => this.#findPosition());
  }

  /** The lease holds nothing, and the keepers have its sums. */
  get isAtRest(): boolean {
    return this.#timer === undefined && this.#updating === undefined;
  }

  /** @param own the room that this node would have alone */
  measure(kind: BudgetLimit['kind'], own: Room): Room {
    const { ceiling, state } = this.#holder.slice;
    const unleased = Math.max(0, this.limit[kind]! - (ceiling[kind] ?? 0));
    const free = own.free - unleased;
    const isFresh = this.#updating === undefined && Date.now() - this.#answeredAt < verdictMs;

    if (isFresh && this.#outage !== undefined) {
      return { free: 0, held: 0, isHeld: false, outage: this.#outage };
    }
    if (isFresh && state === 'last') return { ...own, free };
    // The rest may yet be granted.
    return { free, held: own.held + unleased, isHeld: true };
  }

  /** Asks the keepers for more budget if it is needed. Call this while a call that can use this much is waiting. */
  want({ tokens = 0, cost = 0 }: Grant): void {
    // The answer has the call judged again.
    if (this.#updating !== undefined) return;

    const wanted = { tokens, cost: cost + costRounding };
    const lack = findExcess(addSpending(this.#init.readSums().uses, wanted), this.#holder.slice.ceiling);
    if (!Object.keys(lack).some((kind) => kind in this.limit)) return;

    this.#wanted = maxSpending(this.#wanted ?? {}, wanted);
    const isLacking = this.#holder.slice.state !== 'open' || this.#outage !== undefined;
    this.#plan(isLacking ? this.#answeredAt + pauseMs.lacking - Date.now() : 0);
  }

  /** Notes activity. Call this both when a call begins and when it ends. */
  noteCall(hasBegun: boolean): void {
    this.#isBusy ||= hasBegun;
    this.#plan(pauseMs.busy);
  }

  /** The amount that the other nodes have spent. If the keepers do not answer, the latest known amount is returned. */
  async readOthers(): Promise<Spending> {
    if (Date.now() - this.#readAt >= verdictMs) {
      this.#readAt = Date.now();
      const [read] = await Promise.allSettled([this.#init.send({ serial: 0, limit: this.limit })]);
      if (read.status === 'fulfilled') this.#ofOthers = findExcess(read.value.spent, read.value.used);
    }
    return this.#ofOthers;
  }

  get ofOthers(): Spending {
    return this.#ofOthers;
  }

  /** Reports the last sums, and gives back the rest. */
  async close(): Promise<void> {
    const owesReport = !this.isAtRest;
    this.#isClosed = true;
    this.#wanted = undefined;
    this.#isBusy = false;

    await this.#updating;
    if (owesReport) await this.#update();
  }

  #plan(inMs: number): void {
    const dueAt = Date.now() + inMs;
    if (this.#isClosed || dueAt >= this.#dueAt) return;

    clearTimeout(this.#timer);
    this.#dueAt = dueAt;
    this.#timer = setTimeout(() => void this.#update(), Math.max(0, inMs)).unref();
  }

  async #update(): Promise<void> {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#dueAt = Infinity;
    if (this.#updating !== undefined) return this.#plan(pauseMs.lacking);

    this.#updating = this.#exchange();
    await this.#updating;
    this.#updating = undefined;
    this.#answeredAt = Date.now();

    const { used, ceiling } = this.#holder.slice;
    if (this.#hasSpare || this.#outage !== undefined) this.#plan(pauseMs.busy);
    else if (Object.keys(findExcess(ceiling, used)).length > 0) this.#plan(pauseMs.running);
    this.#init.onAnswered();
  }

  async #exchange(): Promise<void> {
    try {
      if (!this.#isAdopted) await this.#holder.adopt();
      this.#isAdopted = true;

      const { spent, used } = await this.#holder.update();
      this.#ofOthers = findExcess(spent, used);
      this.#outage = undefined;
    } catch (error) {
      this.#outage = (error as Error).message;
    }
  }

  #findPosition(): Position {
    if (!this.#isAdopted) return { limit: this.limit };

    const sums = this.#init.readSums();
    const needs = this.#wanted && addSpending(sums.uses, this.#wanted);
    this.#hasSpare = this.#isBusy || needs !== undefined;
    this.#wanted = undefined;
    this.#isBusy = false;
    return { ...sums, limit: this.limit, needs, spare: this.#hasSpare ? spare : 0 };
  }
}
