/** The side of a process that the service has started. It uses the IPC channel, because Windows has no signals. */

/** Set by the service to its own process id, so that a grandchild does not mistake it. */
export const supervisorVariable = 'AMPMESH_SUPERVISOR';

/** How long a process may finish its work after the service has told it to stop, or has died. */
export const stopMs = 20_000;

let hasSupervisor = false;

/** Whether the service has started this process. */
export const isSupervised = () => hasSupervisor;

/** Answers the service's pings, and stops as on SIGTERM when the channel closes. Does nothing in other processes. */
export function followSupervisor(): void {
  hasSupervisor = process.env[supervisorVariable] !== undefined && process.send !== undefined;
  delete process.env[supervisorVariable];
  if (!hasSupervisor) return;
  function stop(): void {
    if (!process.emit('SIGTERM', 'SIGTERM')) process.exit();
    // The second signal makes a worker return its running tasks.
    setTimeout(() => process.emit('SIGTERM', 'SIGTERM'), stopMs - 5_000).unref();
    setTimeout(() => process.exit(1), stopMs).unref();
  }
  // The service reads the output, and may be gone.
  process.stderr.on('error', () => undefined);
  process.on('message', (message) => message === 'ping' && process.send?.('pong', () => undefined));
  process.once('disconnect', stop);
  process.channel?.unref();
  if (!process.connected) stop();
}
