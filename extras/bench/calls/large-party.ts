/** One side of `bench calls --part large`, as a process of its own. It speaks the lines of `party.ts`. */
import { randomBytes } from 'node:crypto';
import { createInterface } from 'node:readline';
import { connect as connectNats, createInbox } from '@nats-io/transport-node';
import * as z from 'zod';
import { createAgentKey, defineAgent, defineSkill, type NodeAddress, startAgents } from '../../../client.ts';

export type Load = 'text' | 'bytes' | 'stream';

export interface LargePartyInit {
  readonly isWorker: boolean;
  readonly load: Load;
  /** A node, or the URL of a NATS server. */
  readonly address: NodeAddress | string;
}

const valueBytes = 1_000_000;
const itemCount = 1_000;
const { isWorker, load, address }: LargePartyInit = JSON.parse(process.argv[2]!);
const prose = 'The pump "P-7" in the north field was checked, and its valve is dry.\n';
const sampleText = prose.repeat(Math.ceil(valueBytes / prose.length)).slice(16, valueBytes);
const sampleBytes = randomBytes(valueBytes - 8);
const items = Array.from({ length: itemCount }, (_, at) => ` word${at}`);

// Each value differs from all others, as the contexts of real calls do.
const makeText = () => randomBytes(8).toString('hex') + sampleText;
const makeBytes = () => new Uint8Array(Buffer.concat([randomBytes(8), sampleBytes]));

/** Both return a call, which resolves with the length that has arrived. */
async function joinMesh(node: NodeAddress): Promise<() => Promise<number>> {
  const input = z.object({ data: z.union([z.string(), z.instanceof(Uint8Array)]) });
  const output = z.object({ length: z.int() });
  const measure = defineSkill({ name: 'measure', description: 'Measures a value', input, output });
  const talk = defineSkill({ name: 'talk', description: 'Streams words', stream: true });
  const skills = isWorker
    ? [measure.handle(({ data }) => ({ length: data.length })), talk.handle(() => items)]
    : [];
  const connect = async () => ({ nodes: [node], key: await createAgentKey() });
  const [self] = await startAgents([defineAgent({ name: isWorker ? 'worker' : 'caller', skills })], {
    connect,
  });

  if (load === 'stream') return async () => (await Array.fromAsync(self!.stream(talk, 'go'))).length;
  return async () => (await self!.call(measure, { data: load === 'text' ? makeText() : makeBytes() })).length;
}

/** Text travels as JSON, and bytes as they are. A stream is one message for each item, without flow control. */
async function joinNats(url: string): Promise<() => Promise<number>> {
  const nats = await connectNats({ servers: url });
  if (isWorker)
    nats.subscribe(load, {
      callback(_error, one) {
        if (load === 'stream') for (const item of items) one.respond(JSON.stringify(item));
        else
          one.respond(String(load === 'text' ? one.json<{ data: string }>().data.length : one.data.length));
      },
    });
  await nats.flush();

  return async () => {
    if (load !== 'stream') {
      const payload = load === 'text' ? Buffer.from(JSON.stringify({ data: makeText() })) : makeBytes();
      return (await nats.request(load, payload, { timeout: 60_000 })).json();
    }

    const replies = nats.subscribe(createInbox(), { max: itemCount });
    nats.publish(load, '', { reply: replies.getSubject() });
    return (await Array.fromAsync(replies, (one) => one.json())).length;
  };
}

const call = await (typeof address === 'string' ? joinNats(address) : joinMesh(address));
console.log('{}');

for await (const line of createInterface({ input: process.stdin })) {
  const [count, concurrency]: [number, number] = JSON.parse(line);
  const timesMs: number[] = [];
  let sentCount = 0;
  async function callInTurn(): Promise<void> {
    while (sentCount++ < count) {
      const startedMs = performance.now();
      const length = await call();
      if (length !== (load === 'stream' ? itemCount : valueBytes))
        throw new Error(`A wrong length: ${length}`);
      timesMs.push(performance.now() - startedMs);
    }
  }
  await Promise.all(Array.from({ length: concurrency }, callInTurn));
  console.log(JSON.stringify({ timesMs }));
}
process.exit();
