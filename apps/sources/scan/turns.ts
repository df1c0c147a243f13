/** Inside a scanner thread, orders take turns. Only the order that has the turn runs, so a hang or a crash has one cause. */

/** Starts an order, or continues one that has paused. */
export interface Turn {
  readonly id: number;
  readonly order?: unknown;
  /** The order must end with what it has, for this reason. */
  readonly stopReason?: string | undefined;
}

type Outcome = { readonly reply: unknown } | { readonly error: unknown } | { readonly isPaused: true };
export type TurnReport = Outcome & { readonly cpuMs: number };

/** Most orders end within one turn. A switch costs about 0.1 ms. */
const turnCpuMs = 50;

const paused = new Map<number, PromiseWithResolvers<void>>();
let current: (Omit<Turn, 'order'> & { readonly startCpuMs: number; end(outcome: Outcome): void }) | undefined;

export function takeTurn(
  { id, order, stopReason }: Turn,
  run: (order: never) => Promise<unknown>,
  report: (report: TurnReport) => void,
): void {
  const startCpuMs = readCpuMs();
  current = {
    id,
    stopReason,
    startCpuMs,
    end: (outcome) => report({ ...outcome, cpuMs: readCpuMs() - startCpuMs }),
  };

  paused.get(id)?.resolve();
  if (paused.delete(id)) return;
  run(order as never).then(
    (reply) => current!.end({ reply }),
    (error: unknown) => current!.end({ error }),
  );
}

/**
 * Lets other sources run, if this order has had its time. A reader calls it between blocks, while it holds no lock and has
 * no other read under way. Outside a scanner thread, it does nothing.
 * @throws Error if the order must stop
 */
export async function yieldTurn(): Promise<void> {
  if (current === undefined) return;

  if (current.stopReason === undefined && readCpuMs() - current.startCpuMs > turnCpuMs) {
    const resumed = Promise.withResolvers<void>();
    paused.set(current.id, resumed);
    current.end({ isPaused: true });
    await resumed.promise;
  }
  if (current.stopReason !== undefined) throw new Error(current.stopReason);
}

function readCpuMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1_000;
}
