/** What a contract needs from the shell it runs over: a way to let time pass until something is true. */

/** Real shells answer within a second here. The limit only names the condition that never holds. */
const timeoutMs = 90_000;

export type Until = (what: string, condition: () => boolean) => Promise<void>;

/** Real time: look again after each turn of the event loop, until the timeout. */
export async function untilReal(what: string, condition: () => boolean): Promise<void> {
  const endMs = performance.now() + timeoutMs;
  while (!condition()) {
    if (performance.now() > endMs) throw new Error(`not within ${timeoutMs} ms: ${what}`);
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
}

/** Virtual time: run event after event, until a virtual minute is over. */
export function untilVirtual(scheduler: {
  nowMs(): number;
  step(untilMs: number): boolean;
  runFor(durationMs: number): number;
}): Until {
  return async (what, condition) => {
    const endMs = scheduler.nowMs() + 60_000;
    while (!condition()) if (!scheduler.step(endMs)) throw new Error(`not within a virtual minute: ${what}`);
  };
}

const countedResources = new Set([
  'TCPSocketWrap',
  'TCPServerWrap',
  'UDPWrap',
  'PipeWrap',
  'Timeout',
  'Immediate',
]);

/** Open sockets, listeners and timers of this process, by kind. */
export function countResources(): number {
  return process.getActiveResourcesInfo().filter((kind) => countedResources.has(kind)).length;
}
