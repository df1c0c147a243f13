/** The same messages over one NATS server, without signatures, storage or flow control. */
import { equal } from 'node:assert/strict';
import { connect } from '@nats-io/transport-node';
import { listWords, makeText, type Operations, type PartyInit } from './orders.ts';

const workers = [0, 1, 2];
const timeout = 60_000;

export async function joinNats({ isWorker, nodes: [server] }: PartyInit): Promise<Operations> {
  if (isWorker) return startWorkers(server!.url);

  const nats = await connect({ servers: server!.url });
  async function call(worker: number, bytes?: number): Promise<void> {
    const text = makeText(bytes);
    equal((await nats.request(`size${worker}`, JSON.stringify(text), { timeout })).json(), `${text.length}`);
  }
  const callAll = (bytes?: number) => Promise.all(workers.map((worker) => call(worker, bytes)));

  return {
    call: (bytes) => call(0, bytes),
    async stream(count) {
      const terms = { strategy: 'count', maxMessages: count, maxWait: timeout } as const;
      const items = await Array.fromAsync(await nats.requestMany('words', `${count}`, terms), (message) =>
        message.json(),
      );
      equal(items.length, count);
    },
    async coalition(count) {
      await callAll();
      await Promise.all(listWords(count).map(() => call(0)));
    },
    vote: (bytes) => callAll(bytes),
    publish(bytes) {
      nats.publish('news', JSON.stringify(makeText(bytes)));
      return nats.flush();
    },
  };
}

async function startWorkers(servers: string): Promise<Operations> {
  for (const worker of workers) {
    const nats = await connect({ servers });
    nats.subscribe(`size${worker}`, {
      callback: (_, message) => void message.respond(JSON.stringify(`${message.json<string>().length}`)),
    });
    nats.subscribe('news', { callback: (_, message) => void message.json() });
    nats.subscribe('words', {
      queue: 'workers',
      callback(_, message) {
        for (const word of listWords(message.json())) message.respond(JSON.stringify(word));
      },
    });
    await nats.flush();
  }
  return {};
}
