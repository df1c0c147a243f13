/** Lasting calls take turns in probes, so that thousands of waiting calls cost no more than a few. */

interface ProbedCall {
  readonly number: number;
  /** The worker's process that has the call, unless any may answer. */
  readonly instance?: string | undefined;
  readonly sentAt: number;
  /** Equals `sentAt` until the call's first probe or item. */
  readonly quietSince: number;
  readonly worker: {
    readonly state: string;
    readonly instance?: string | undefined;
    readonly sent: { readonly size: number };
  };
}

const lastingMs = 10_000;
const lastingPerSecond = 100;
/** Among more calls, one probe shows that a call has arrived, and it then counts as lasting. */
const crowdSize = 1_000;

/** Whether this second's probe names the call. */
export function hasTurn(call: ProbedCall, nowMs: number): boolean {
  const { worker, number, instance, sentAt, quietSince } = call;
  const isNew = worker.sent.size > crowdSize ? quietSince === sentAt : nowMs - sentAt < lastingMs;
  const isInDoubt = worker.state !== 'alive' || (instance !== undefined && instance !== worker.instance);
  const turnCount = Math.ceil(worker.sent.size / lastingPerSecond);
  return isInDoubt || isNew || (number + Math.floor(nowMs / 1_000)) % turnCount === 0;
}
