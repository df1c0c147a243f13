/** Prometheus metrics: prefix `ampmesh_`, base units, labels of bounded sets only. */
import { setTimeout as sleep } from 'node:timers/promises';
import { collectDefaultMetrics, Gauge, Registry } from 'prom-client';
import type { Libp2pTransport } from '../adapters/libp2p-transport-types.ts';
import type { MeshPeer } from '../runtime/mesh-peer.ts';
import { observeQueues } from './queue-metrics.ts';

export interface NodeMetrics {
  readonly registry: Registry;
  observe(peer: MeshPeer, transport: Libp2pTransport, connectionCount: () => number): void;
  /** @param renderMore returns further metrics, in the same format */
  render(
    renderMore?: () => Promise<string>,
  ): Promise<{ readonly contentType: string; readonly text: string }>;
}

export function createNodeMetrics(): NodeMetrics {
  const registry = new Registry();
  let processMetrics: Promise<void> | undefined;

  /**
   * Process metrics start with the first scrape, because sampling the event loop every 10 ms takes 1 % of a
   * core.
   */
  async function startProcessMetrics(): Promise<void> {
    collectDefaultMetrics({ register: registry, prefix: 'ampmesh_' });
    // The histogram of the event loop's delay must not be empty.
    for (let sample = 0; sample < 3; sample++) await sleep(10);
  }

  function gauge(name: string, help: string, read: () => number): void {
    new Gauge({
      name: `ampmesh_${name}`,
      help,
      registers: [registry],
      collect() {
        this.set(read());
      },
    });
  }

  return {
    registry,
    observe(peer, transport, connectionCount) {
      const mail = () => peer.delivery.machine.gauges;
      gauge('peers', 'Nodes with an open connection.', () => transport.peers().length);
      gauge('agent_connections', "Agents' open sockets.", connectionCount);
      gauge('agents', 'Agents attached to this node, connected or away.', () => peer.local.count);
      gauge(
        'outbox_messages',
        'Messages in transit from or to agents of this node.',
        () => mail().outboxCount,
      );
      gauge('outbox_bytes', 'Their size.', () => mail().outboxBytes);
      gauge('mailbox_messages', 'Messages waiting for agents of this node.', () => mail().mailboxCount);
      gauge('dead_letters', 'Messages that could not be delivered.', () => mail().deadCount);
      gauge('spaces', 'Spaces kept for agents of this node.', () => peer.spaces.count);
      gauge(
        'capability_records',
        'Capability records in the index.',
        () => peer.capabilities.index.sizes().recordCount,
      );
      gauge(
        'commons_missing_frames',
        'Frames of the commons that neighbours have and this node lacks.',
        () => peer.commonsLag,
      );
      observeQueues(registry, () => peer.keeping.listStats());
      new Gauge({
        name: 'ampmesh_worker_avoided_seconds',
        help: 'How much longer a sick worker goes last. It is 0 while its work is overdue.',
        labelNames: ['agent', 'machine', 'queue', 'reason'],
        registers: [registry],
        collect() {
          this.reset();
          const lists = [{ queue: '', avoided: peer.listAvoidedWorkers() }, ...peer.keeping.listStats()];
          for (const { queue, avoided = [] } of lists) {
            for (const { name, machine = '', reason = '', untilAt = 0 } of avoided) {
              this.set({ agent: name, machine, queue, reason }, Math.max(0, untilAt - peer.nowMs()) / 1_000);
            }
          }
        },
      });
      const ignored = new Gauge({
        name: 'ampmesh_ignored_inputs',
        help: 'Inputs that a state machine ignored, by state machine and reason.',
        labelNames: ['machine'],
        registers: [registry],
        collect() {
          const sums = new Map<string, number>();
          for (const [key, count] of peer.ignoredCounts) {
            const machine = key.split(' ')[0] ?? 'other';
            sums.set(machine, (sums.get(machine) ?? 0) + count);
          }
          for (const [machine, count] of sums) ignored.set({ machine }, count);
        },
      });
    },
    async render(renderMore) {
      processMetrics ??= startProcessMetrics();
      await processMetrics;
      const registryText = await registry.metrics();
      const extraText = (await renderMore?.()) ?? '';
      const text = registryText + extraText;
      return { contentType: registry.contentType, text };
    },
  };
}
