/** Lets the wall clock of a simulation jump, as when all machines sleep. No event runs for the skipped time. */
import type { SimKernel, Waiter } from '../../../sim/clock/kernel.ts';

/** Shorter timers of agents stand still, as `setTimeout` does. Longer ones renew attachments. */
const followingMsMin = 3_600_000;

/** Changes the kernel in place. The nodes' timers follow a jump, like those of the real clock. */
export function allowJumps(kernel: SimKernel): (ms: number) => void {
  const nowMs = kernel.nowMs.bind(kernel);
  const wait = kernel.wait.bind(kernel);
  const giveUp = kernel.giveUp.bind(kernel);
  const schedule = kernel.schedule.bind(kernel);
  const pending = new Map<Waiter, { readonly dueAtMs: number; readonly proxy: Waiter }>();
  let offsetMs = 0;

  kernel.nowMs = () => nowMs() + offsetMs;

  kernel.wait = (dueAtMs, waiter) => {
    const due = () => {
      pending.delete(waiter);
      waiter.due();
    };
    const proxy = { due, slot: 0, generation: 0 };
    pending.set(waiter, { dueAtMs, proxy });
    wait(dueAtMs - offsetMs, proxy);
  };

  kernel.giveUp = (waiter) => {
    const known = pending.get(waiter);
    pending.delete(waiter);
    if (known !== undefined) giveUp(known.proxy);
  };

  kernel.schedule = (dueAtMs, due) => {
    if (dueAtMs - kernel.nowMs() < followingMsMin) return schedule(dueAtMs - offsetMs, due);

    const waiter = { due, slot: 0, generation: 0 };
    kernel.wait(dueAtMs, waiter);
    return () => kernel.giveUp(waiter);
  };

  return (ms) => {
    offsetMs += ms;
    for (const { dueAtMs, proxy } of pending.values()) {
      giveUp(proxy);
      wait(dueAtMs - offsetMs, proxy);
    }
  };
}
