/** How nodes and clients allow for clocks that differ. `python/ampmesh/protocol/clocks.py` has the clients' part too. */

/** A smaller difference counts as none. NTP keeps clocks far closer, and a busy link can distort a measurement. */
export const clockNoiseMs = 2_000;

/** The subscription under which a node tells its agents of a wrong clock, without being asked. */
export const clockSubscription = 'clock';

/** Returns the value nearest to `preferred` that is a median of `values`. With an even count, there are many. */
export function chooseMedian(values: readonly number[], preferred: number): number {
  const sorted = values.toSorted((a, b) => a - b);
  const lower = sorted[Math.floor((sorted.length - 1) / 2)] ?? preferred;
  const upper = sorted[Math.floor(sorted.length / 2)] ?? preferred;
  return Math.min(Math.max(preferred, lower), upper);
}

export interface DeliveredWithClock {
  readonly delivery?: { readonly clockAheadMs?: number | undefined } | undefined;
}

/** Converts a time in a delivered message from its sender's clock to the receiver's. */
export function toLocalTime({ delivery }: DeliveredWithClock, atMs: number): number {
  return atMs - (delivery?.clockAheadMs ?? 0);
}

/** Such as "10 minutes behind". */
export function describeOffset(aheadMs: number): string {
  const units = [
    ['days', 86_400_000],
    ['hours', 3_600_000],
    ['minutes', 60_000],
  ] as const;
  const [unit, unitMs] = units.find(([, ms]) => Math.abs(aheadMs) >= 1.9 * ms) ?? ['seconds', 1_000];
  return `${Math.round(Math.abs(aheadMs) / unitMs)} ${unit} ${aheadMs > 0 ? 'ahead of' : 'behind'}`;
}
