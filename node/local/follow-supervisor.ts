/** The side of a process that the service has started. It uses the IPC channel, because Windows has no signals. */

/** Set by the service to its own process id, so that a grandchild does not mistake it. */
export const supervisorVariable = 'AMPMESH_SUPERVISOR';

/** How long a process may finish its work after the service has told it to stop, or has died. */
export const stopMs = 20_000;

/** From the service: it is stopping, and running work has this many more milliseconds. */
const drainPrefix = 'drain ';
export const toDrainMessage = (drainMs: number) => `${drainPrefix}${drainMs}`;
/** If the service has received the same signal, its message arrives within this time, also on a busy machine. */
const noticeMs = 3_000;

let hasSupervisor = false;
let drainEndsAtMs: number | undefined;

/** Whether the service has started this process. */
export const isSupervised = () => hasSupervisor;

/** Whether the whole service is stopping, even if it is not yet this process's turn. */
export const isServiceStopping = () => drainEndsAtMs !== undefined;

/** How long work that is stopped now may take to finish. */
export function readDrainMs(): number {
  return drainEndsAtMs === undefined
    ? stopMs / 2
    : Math.max(0, Math.round(drainEndsAtMs - performance.now()));
}

/**
 * Calls `stop` on SIGTERM. A scheduler such as Slurm signals all processes at once, but the agents must finish before their
 * models and their node stop. So if its service turns out to be stopping too, the process waits for its turn.
 */
export function onTerminate(stop: () => void): void {
  // A timer runs before the messages that have arrived meanwhile are read.
  const stopIfAlone = () => setImmediate(() => isServiceStopping() || stop());

  process.on('SIGTERM', () => {
    if (hasSupervisor && process.connected) setTimeout(stopIfAlone, noticeMs).unref();
    else stop();
  });
}

/** Answers the service's pings, and stops as on SIGTERM when the channel closes. Does nothing in other processes. */
export function followSupervisor(): void {
  hasSupervisor = process.env[supervisorVariable] !== undefined && process.send !== undefined;
  delete process.env[supervisorVariable];
  if (!hasSupervisor) return;

  function stop(): void {
    if (!process.emit('SIGTERM', 'SIGTERM')) process.exit();

    const limitMs = Math.max(stopMs, readDrainMs() + stopMs / 2);
    // The second signal makes a worker return its running tasks.
    setTimeout(() => process.emit('SIGTERM', 'SIGTERM'), limitMs - 5_000).unref();
    setTimeout(() => process.exit(1), limitMs).unref();
  }

  // The service reads the output, and may be gone.
  process.stderr.on('error', () => undefined);
  process.on('message', (message) => {
    if (message === 'ping') {
      process.send?.('pong', () => undefined);
    } else if (typeof message === 'string' && message.startsWith(drainPrefix)) {
      drainEndsAtMs = performance.now() + Number(message.slice(drainPrefix.length));
    }
  });
  process.once('disconnect', stop);
  process.channel?.unref();
  if (!process.connected) stop();
}
