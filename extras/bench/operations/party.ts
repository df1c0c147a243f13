/** The requester or the workers of one way, as a process of its own. It speaks the lines of `../calls/parties.ts`. */
import { createInterface } from 'node:readline';
import type { Order, PartyInit } from './orders.ts';

const init: PartyInit = JSON.parse(process.argv[2]!);
const joins = {
  typescript: async () => (await import('./typescript-party.ts')).joinWithTypeScript(init),
  http: async () => (await import('./typescript-party.ts')).joinWithHttp(init),
  thin: async () => (await import('./thin-party.ts')).joinThinly(init),
  nats: async () => (await import('./nats-party.ts')).joinNats(init),
  jetstream: async () => (await import('./jetstream-party.ts')).joinJetStream(init),
};
const operations = await joins[init.way as keyof typeof joins]();
console.log('{}');

for await (const line of createInterface({ input: process.stdin })) {
  const [count, laneCount, { operation, size }]: [number, number, Order] = JSON.parse(line);
  const timesMs: number[] = [];
  let leftCount = count;

  async function runLane(lane: number): Promise<void> {
    while (leftCount-- > 0) {
      const startedMs = performance.now();
      await operations[operation]!(size, lane);
      timesMs.push(performance.now() - startedMs);
    }
  }
  await Promise.all(Array.from({ length: laneCount }, (_, lane) => runLane(lane)));
  console.log(JSON.stringify({ timesMs }));
}
process.exit();
