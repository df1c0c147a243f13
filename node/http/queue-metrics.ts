/** Prometheus metrics for each queue. Only the Raft leader exports them, so sums over all nodes are correct. */
import { Counter, Gauge, type Registry } from 'prom-client';
import type { QueueStats } from '../../protocol/queue/index.ts';

const figures: Readonly<Record<string, readonly [help: string, read: (stats: QueueStats) => number]>> = {
  backlog_tasks: ['Tasks that are due and wait for a worker.', (stats) => stats.waiting - stats.delayed],
  working_tasks: ['Tasks that a worker holds.', (stats) => stats.working],
  dead_tasks: ['Dead letters.', (stats) => stats.dead],
  oldest_seconds: ['How long the oldest waiting task has been due.', (stats) => stats.oldestMs / 1_000],
  workers: ['Agents that serve the queue.', (stats) => stats.workers],
  store_full: ['1 while workers wait for storage in NATS.', (stats) => Number(stats.isStoreFull === true)],
  added_total: ['Tasks added.', (stats) => stats.totals.added],
  done_total: ['Results accepted.', (stats) => stats.totals.done],
  errors_total: ['Attempts that failed or timed out.', (stats) => stats.totals.errors],
};

export function observeQueues(registry: Registry, listStats: () => readonly QueueStats[]): void {
  for (const [name, [help, read]] of Object.entries(figures)) {
    const metric: Counter | Gauge = new (name.endsWith('_total') ? Counter : Gauge)({
      name: `ampmesh_queue_${name}`,
      help,
      labelNames: ['queue'],
      registers: [registry],
      collect() {
        metric.reset();
        for (const stats of listStats()) metric.labels(stats.queue).inc(read(stats));
      },
    });
  }
}
