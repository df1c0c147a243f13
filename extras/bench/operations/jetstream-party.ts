/** A task and its result over NATS JetStream. Each is stored on three servers, as in a mesh. */
import { equal } from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { AckPolicy, type JsMsg, jetstream, jetstreamManager } from '@nats-io/jetstream';
import { connect, type NatsConnection, nanos } from '@nats-io/transport-node';
import { makeText, type Operations, type PartyInit } from './orders.ts';

const timeout = 60_000;

export async function joinJetStream({ isWorker, nodes }: PartyInit): Promise<Operations> {
  const nats = await connect({ servers: nodes[isWorker ? 1 : 0]!.url });
  if (isWorker) return startWorker(nats);

  const client = jetstream(nats, { timeout });
  const results = new Map<string, (result: string) => void>();
  nats.subscribe('done.*', { callback: (_, message) => results.get(message.subject)!(message.string()) });

  return {
    async queue(bytes, lane) {
      const result = new Promise((resolve) => results.set(`done.${lane}`, resolve));
      await client.publish(`tasks.${lane}`, JSON.stringify(makeText(bytes)));
      equal(await result, `${bytes}`);
    },
  };
}

async function startWorker(nats: NatsConnection): Promise<Operations> {
  const client = jetstream(nats, { timeout });
  const manager = await jetstreamManager(nats, { checkAPI: false });
  for (const name of ['tasks', 'results']) {
    await afterElection(() => manager.streams.add({ name, subjects: [`${name}.*`], num_replicas: 3 }));
  }
  const terms = { durable_name: 'all', ack_policy: AckPolicy.Explicit, ack_wait: nanos(timeout) };
  await afterElection(() => manager.consumers.add('tasks', terms));

  async function work(task: JsMsg): Promise<void> {
    const [, lane] = task.subject.split('.');
    const result = `${task.json<string>().length}`;
    await client.publish(`results.${lane}`, result);
    task.ack();
    nats.publish(`done.${lane}`, result);
  }
  await (await client.consumers.get('tasks', 'all')).consume({ callback: (task) => void work(task) });
  return {};
}

/** A new cluster refuses requests until it has a leader. */
async function afterElection(request: () => Promise<unknown>): Promise<unknown> {
  for (const endsAt = Date.now() + timeout; ; await sleep(500)) {
    try {
      return await request();
    } catch (error) {
      if (Date.now() > endsAt) throw error;
    }
  }
}
