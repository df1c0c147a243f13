/**
 * Implements a monotonic `Clock` on the system time. It follows forward jumps of the wall clock, such as after sleep or
 * a correction. If the wall clock is set back significantly, it stays ahead and calls `onAhead`.
 */
import { uptime } from 'node:os';
import type { Clock } from '../../protocol/ports.ts';

/** The longest delay `setTimeout` takes without firing at once (2^31 - 1 ms); longer ones are chained. */
const timeoutMsMax = 0x7fff_ffff;
/** Interval between checks for a wall-clock jump. */
const checkEveryMs = 1_000;
/** Being ahead by less than this is not reported. Other nodes reject timestamps that are a minute ahead. */
const aheadMsMax = 10_000;

/** Some systems count their uptime in whole seconds, so a smaller step cannot be told from sleep. */
const stepMsMin = 1_500;

/** The system's time sources, in ms. */
export interface TimeSource {
  /** Wall-clock Unix time, which may jump. */
  wallMs(): number;
  /** Monotonic time, which may pause while the machine sleeps. */
  steadyMs(): number;
  /** Monotonic time that goes on while the machine sleeps. It may be coarse. @default steadyMs */
  uptimeMs?(): number;
}

export interface SystemClockInit {
  readonly time?: TimeSource | undefined;
  /** Called once if the wall clock was set back, leaving this clock permanently ahead of it. */
  readonly onAhead?: (aheadMs: number) => void;
}

export interface SystemClock extends Clock {
  /** Cancels all timers and deferred calls. `nowMs` keeps working. */
  stop(): void;
}

const machineTime: TimeSource = {
  wallMs: () => Date.now(),
  steadyMs: () => performance.now(),
  uptimeMs: () => 1_000 * uptime(),
};

export function createSystemClock({ time = machineTime, onAhead }: SystemClockInit = {}): SystemClock {
  /** The offset from monotonic time to Unix time. */
  let offsetMs = time.wallMs() - time.steadyMs();
  let checkedOffsetMs = offsetMs;
  const readSleptMs = () => (time.uptimeMs?.() ?? time.steadyMs()) - time.steadyMs();
  let counted = { offsetMs, sleptMs: readSleptMs(), steppedMs: 0 };
  const pending = new Set<() => void>();
  /** One function per timer, which rechecks whether that timer is due. */
  const timers = new Set<() => void>();
  let isStopped = false;

  function nowMs(): number {
    const steadyMs = time.steadyMs();
    offsetMs = Math.max(offsetMs, time.wallMs() - steadyMs);
    return Math.floor(offsetMs + steadyMs);
  }

  function steppedMs(): number {
    nowMs();
    if (offsetMs - counted.offsetMs < stepMsMin) return counted.steppedMs;

    const sleptMs = readSleptMs();
    const stepMs = Math.round(offsetMs - counted.offsetMs - (sleptMs - counted.sleptMs));
    counted = { offsetMs, sleptMs, steppedMs: counted.steppedMs + (stepMs < stepMsMin ? 0 : stepMs) };
    return counted.steppedMs;
  }

  const checking = setInterval(() => {
    const aheadMs = nowMs() - time.wallMs();
    if (aheadMs > aheadMsMax) {
      clearInterval(checking);
      onAhead?.(aheadMs);
    }
    if (offsetMs - checkedOffsetMs < checkEveryMs) return;
    checkedOffsetMs = offsetMs;
    for (const look of [...timers]) look();
  }, checkEveryMs);
  checking.unref();

  function setTimer(dueAtMs: number, callback: () => void): () => void {
    if (isStopped) return () => undefined;
    let handle: NodeJS.Timeout;
    const cancel = () => {
      clearTimeout(handle);
      pending.delete(cancel);
      timers.delete(look);
    };
    const look = () => {
      clearTimeout(handle);
      const leftMs = dueAtMs - nowMs();
      if (leftMs > 0) handle = setTimeout(look, Math.min(leftMs, timeoutMsMax));
      else {
        cancel();
        callback();
      }
    };
    // Always fire asynchronously, even if the timer is already due.
    handle = setTimeout(look, Math.min(Math.max(0, dueAtMs - nowMs()), timeoutMsMax));
    pending.add(cancel);
    timers.add(look);
    return cancel;
  }

  return {
    nowMs,
    steppedMs,
    setTimer,
    defer(callback) {
      if (isStopped) return;
      const cancel = () => {
        clearImmediate(handle);
        pending.delete(cancel);
      };
      const handle = setImmediate(() => {
        pending.delete(cancel);
        callback();
      });
      pending.add(cancel);
    },
    stop() {
      isStopped = true;
      clearInterval(checking);
      for (const cancel of [...pending]) cancel();
    },
  };
}
