/**
 * What this node knows about wrong clocks, from the offsets that the transport has measured to its neighbours. The
 * *agreed time* is the median of their clocks and its own, so no minority can move it.
 */
import type { NodeId } from '../../../protocol/brand.ts';
import { limits } from '../../../protocol/limits.ts';
import { chooseMedian, clockNoiseMs } from '../../../protocol/machines/clocks.ts';
import type { Clock, Transport } from '../../../protocol/ports.ts';

export class ClockOffsets {
  readonly #clock: Clock;
  readonly #transport: Transport;
  readonly #isServer: (node: NodeId) => boolean;
  #errorMs = 0;
  /** The clock's `steppedMs` when the error was last found. Unset once a measurement has changed. */
  #foundAtStepMs: number | undefined;
  #lastStepMs = 0;
  #isAnyOff = false;
  #checkedStepMs = 0;
  /** Called by {@link checkStep}. */
  onStep: (() => void) | undefined;

  /** @param isServer A fleet has many serve-only machines, which may influence nothing. Their clocks get no vote. */
  constructor(clock: Clock, transport: Transport, isServer: (node: NodeId) => boolean) {
    this.#isServer = isServer;
    this.#clock = clock;
    this.#transport = transport;
  }

  /**
   * Call it with a neighbour that has come or gone, and without one after a new measurement.
   * @returns false if that changes nothing, because all clocks agree
   */
  noteChange(node?: NodeId): boolean {
    if (node !== undefined && !this.#isAnyOff && !this.#listErrorsMs([node])[0]) return false;
    this.#foundAtStepMs = undefined;
    return true;
  }

  /** How far this node's clock is ahead of the agreed time. */
  get errorMs(): number {
    const { steppedMs } = this;
    if (steppedMs === this.#foundAtStepMs) return this.#errorMs;

    const peers = this.#transport.peers();
    const measuredMs = this.#listErrorsMs(peers.filter((node) => !this.#isServer(node)));
    // A node that has lost all neighbours keeps the clock error that it last measured against them.
    const errorsMs = measuredMs.length > 0 ? measuredMs : [this.#errorMs];
    // Where the clocks are evenly split, as in a mesh of two nodes, the time goes on as it did before any step.
    const beforeMs = this.#errorMs + steppedMs - this.#lastStepMs;
    this.#errorMs = chooseMedian([0, ...errorsMs], beforeMs);
    this.#isAnyOff = [this.#errorMs, ...this.#listErrorsMs(peers)].some((ms) => ms !== 0);
    this.#foundAtStepMs = steppedMs;
    this.#lastStepMs = steppedMs;

    if (Math.abs(this.#errorMs) < clockNoiseMs) this.#errorMs = 0;
    return this.#errorMs;
  }

  /** The part of this clock's steps that the neighbours' clocks have not made. */
  get falseStepsMs(): number {
    return Math.max(0, Math.min(this.errorMs, this.steppedMs));
  }

  /** Calls `onStep` if the clock has stepped since the last check. Call it before an agent gets work that counts time. */
  checkStep(): void {
    const { steppedMs } = this;
    if (steppedMs === this.#checkedStepMs) return;
    this.#checkedStepMs = steppedMs;
    this.onStep?.();
  }

  /** The sum of the forward steps of this node's clock. */
  get steppedMs(): number {
    return this.#clock.steppedMs?.() ?? 0;
  }

  /**
   * How far this node's clock is ahead of the median of its own clock and the clocks of the judges, which are some
   * of its neighbours. The other neighbours only decide a tie. Returns `undefined` if clocks differ, and none of
   * the judges has been measured.
   */
  findErrorMs(listJudges: () => Iterable<NodeId>): number | undefined {
    const { errorMs } = this;
    if (!this.#isAnyOff) return 0;

    const errorsMs = this.#listErrorsMs([...new Set(listJudges())]);
    return errorsMs.length === 0 ? undefined : chooseMedian([0, ...errorsMs], errorMs);
  }

  /**
   * How far another node's clock is ahead of this node's. A node that is not a neighbour is taken to have the
   * agreed time.
   */
  aheadMsOf(node: string | undefined): number {
    const { errorMs } = this;
    if (!this.#isAnyOff || node === undefined || node === this.#transport.self) return 0;
    return 0 - (this.#listErrorsMs([node as NodeId])[0] ?? errorMs);
  }

  /** Whether the clocks of another node and this one differ so much that one refuses the other's messages. */
  isTooFarOff(node: string): boolean {
    return Math.abs(this.aheadMsOf(node)) > limits.clockSkewMs;
  }

  get isOwnTooFarOff(): boolean {
    return Math.abs(this.errorMs) > limits.clockSkewMs;
  }

  /** The longest lifetime of an attachment record. On a wrong clock, it spans both that time and the agreed one. */
  get attachmentMsMax(): number {
    return limits.attachmentLifetimeMs + Math.abs(this.errorMs);
  }

  /** Whether a neighbour's clock agrees with this one, or two have been measured. */
  get isJudged(): boolean {
    const errorsMs = this.#listErrorsMs(this.#transport.peers().filter((node) => !this.#isServer(node)));
    return errorsMs.length >= 2 || errorsMs.includes(0);
  }

  /** The agreed time, by which edits are dated, traces fade, leases end and claims expire. */
  graphTimeMs(): number {
    return this.#clock.nowMs() - this.errorMs;
  }

  /** How far each measured node puts this node's clock ahead. */
  #listErrorsMs(nodes: readonly NodeId[]): number[] {
    return nodes.flatMap((node) => {
      const aheadMs = node === this.#transport.self ? undefined : this.#transport.clockAheadMs?.(node);
      if (aheadMs === undefined) return [];
      return Math.abs(aheadMs) < clockNoiseMs ? 0 : Math.round(-aheadMs);
    });
  }
}
