/** Wraps a simulated node's ports, so that the node stands still while its process is paused. */
import type { NodeId } from '../../protocol/brand.ts';
import type { Clock, Directory, Store, Transport, TransportEvent } from '../../protocol/ports.ts';
import type { PausableProcess } from './pausable-process.ts';

export interface NodePorts {
  readonly clock: Clock;
  readonly store: Store;
  readonly transport: Transport;
  readonly directory: Directory;
}

export interface PausePortsInit {
  readonly process: PausableProcess;
  /** How long a commit blocks the process now. */
  commitMs(): number;
  transmit(to: NodeId, send: () => void): void;
}

/** Changes the ports in place. They must belong to one life of one node. */
export function pausePorts({ clock, store, transport, directory }: NodePorts, init: PausePortsInit): void {
  const { process } = init;
  pauseClock(clock, process);
  pauseTransport(transport, init);

  const startDirectory = directory.start.bind(directory);
  directory.start = (listener) => startDirectory((event) => process.run(() => listener(event)));

  const commit = store.commit.bind(store);
  store.commit = (writes) => {
    commit(writes);
    if (init.commitMs() > 0) process.block(init.commitMs());
  };
}

function pauseClock(clock: Clock, process: PausableProcess): void {
  const nowMs = clock.nowMs.bind(clock);
  const defer = clock.defer.bind(clock);
  const setTimer = clock.setTimer.bind(clock);

  clock.nowMs = () => nowMs() + process.blockedMs;
  clock.defer = (callback) => defer(() => process.run(callback));
  clock.setTimer = (dueAtMs, callback) => {
    let isCancelled = false;
    const cancel = setTimer(dueAtMs, () => process.run(() => isCancelled || callback()));
    return () => {
      isCancelled = true;
      cancel();
    };
  };
}

function pauseTransport(transport: Transport, { process, transmit }: PausePortsInit): void {
  const start = transport.start.bind(transport);
  const publish = transport.publish.bind(transport);
  const send = transport.send.bind(transport);

  /** A paused node forwards no gossip. It reads the publication later. */
  function withoutForwarding(event: TransportEvent): TransportEvent {
    if (event.type !== 'published' || !process.isPaused) return event;
    event.verdict('ignore');
    return { ...event, verdict: () => undefined };
  }

  transport.start = (listener, policy) =>
    start((given) => {
      const event = withoutForwarding(given);
      process.run(() => listener(event));
    }, policy);
  transport.publish = (topic, bytes) => process.run(() => publish(topic, bytes));
  transport.send = (to, bytes) => process.run(() => transmit(to, () => process.isDead || send(to, bytes)));
}
