/** The baseline of `bench queue` on NATS: a plain JetStream work queue with three replicas and confirmed acknowledgements. */
import { AckPolicy, jetstream, jetstreamManager, RetentionPolicy } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import type { QueueLoad } from './queue-bullmq.ts';

/** Publications in flight, as many as one of our `add` requests holds. */
const batchSize = 500;
const timeout = 60_000;

export async function measureJetStreamMs(url: string, load: QueueLoad): Promise<number> {
  const { name, workerCount, concurrency, values } = load;
  const connections = await Promise.all(
    Array.from({ length: workerCount }, () => connect({ servers: url.split(',') })),
  );
  try {
    const manager = await jetstreamManager(connections[0]!, { timeout });
    await manager.streams.add({
      name,
      subjects: [name],
      retention: RetentionPolicy.Workqueue,
      num_replicas: 3,
    });
    await manager.consumers.add(name, {
      durable_name: name,
      ack_policy: AckPolicy.Explicit,
      max_ack_pending: -1,
    });
    const clients = connections.map((connection) => jetstream(connection, { timeout }));
    const done = Promise.withResolvers<void>();
    const acknowledged = new Set<number>();
    const consumers = await Promise.all(clients.map((client) => client.consumers.get(name, name)));
    const workers = await Promise.all(
      consumers.map((consumer) =>
        consumer.consume({
          max_messages: concurrency,
          callback(message) {
            message.json();
            message
              .ackAck({ timeout })
              .then(
                () => acknowledged.add(message.seq).size === values.length && done.resolve(),
                done.reject,
              );
          },
        }),
      ),
    );
    const startedAtMs = performance.now();
    for (let at = 0; at < values.length; at += batchSize)
      await Promise.all(
        values.slice(at, at + batchSize).map((value) => clients[0]!.publish(name, JSON.stringify(value))),
      );
    await done.promise;
    const tookMs = performance.now() - startedAtMs;
    for (const worker of workers) worker.stop();
    await manager.streams.delete(name);
    return tookMs;
  } finally {
    await Promise.all(connections.map((connection) => connection.close()));
  }
}
