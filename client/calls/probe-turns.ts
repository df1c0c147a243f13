/** Lasting calls take turns in probes, so that thousands of waiting calls cost no more than a few. */

interface ProbedCall {
  readonly number: number;
  /** The worker's process that has the call, unless any may answer. */
  readonly instance?: string | undefined;
  readonly sentAt: number;
  readonly worker: {
    readonly state: string;
    readonly instance?: string | undefined;
    readonly sent: { readonly size: number };
  };
}

const lastingMs = 10_000;
const lastingPerSecond = 100;

/** Whether this second's probe names the call. */
export function hasTurn({ worker, number, instance, sentAt }: ProbedCall, nowMs: number): boolean {
  const isInDoubt = worker.state !== 'alive' || (instance !== undefined && instance !== worker.instance);
  const turnCount = Math.ceil(worker.sent.size / lastingPerSecond);
  return isInDoubt || nowMs - sentAt < lastingMs || (number + Math.floor(nowMs / 1_000)) % turnCount === 0;
}
