/**
 * One side of `bench calls`, as a process of its own. Both sides print a line when they are ready. A caller then reads
 * lines with a count and a concurrency, and answers each with the latencies of that many calls.
 */
import { createInterface } from 'node:readline';
import { connect as connectNats } from '@nats-io/transport-node';
import * as z from 'zod';
import type { NodeAddress } from '../../../client.ts';
import { listReleases } from '../lookup-mesh.ts';

export type PartyInit = { readonly isWorker: boolean } & (
  | {
      readonly way: 'mesh';
      readonly node: NodeAddress;
      readonly release?: string | undefined;
      readonly isKeyed?: boolean;
    }
  | { readonly way: 'nats' | 'libp2p'; readonly address?: string | undefined }
);

interface Party {
  readonly address?: string;
  call?(input: Input): Promise<Output>;
}

const input = z.object({ id: z.int(), text: z.string() });
const output = z.object({ id: z.int(), words: z.int() });
type Input = z.infer<typeof input>;
type Output = z.infer<typeof output>;

const keyCount = 1_000;
const countWords = ({ id, text }: Input): Output => ({ id, words: text.split(' ').length });
const answer = (text: string) => JSON.stringify(countWords(JSON.parse(text)));

async function joinMesh(init: PartyInit & { way: 'mesh' }): Promise<Party> {
  const { defineAgent, defineSkill, startAgents, createAgentKey } = (await listReleases(init.release)).at(
    -1,
  )!.client;
  const count = defineSkill({ name: 'count', description: 'Counts the words of a text', input, output });
  const state = { name: 'tally', initial: { words: 0 } };
  const tally =
    init.isKeyed && defineSkill({ name: 'tally', description: 'Adds up words', input, output, state });
  const handler = tally
    ? tally.handle((given, _self, work) => {
        const counted = countWords(given);
        work.state.words += counted.words;
        return counted;
      })
    : count.handle(countWords);
  const definition = init.isWorker
    ? defineAgent({ name: 'worker', skills: [handler] })
    : defineAgent({ name: 'caller' });
  const connect = async () => ({ nodes: [init.node], key: await createAgentKey() });
  const [self] = await startAgents([definition], {
    connect,
    ...(tally && { stateKey: await createAgentKey() }),
  });
  return {
    call: (given) =>
      tally ? self!.call(tally, given, { key: `k${given.id % keyCount}` }) : self!.call(count, given),
  };
}

async function joinNats(isWorker: boolean, address: string): Promise<Party> {
  const nats = await connectNats({ servers: address });
  if (isWorker) nats.subscribe('count', { callback: (_, one) => void one.respond(answer(one.string())) });
  await nats.flush();
  return {
    call: async (given) => (await nats.request('count', JSON.stringify(given), { timeout: 60_000 })).json(),
  };
}

/** JSON lines on one stream, with the transport, encryption and multiplexer of a node. */
async function joinLibp2p(address: string | undefined): Promise<Party> {
  const [{ createLibp2p }, { tcp }, { noise }, { yamux }, { multiaddr }] = await Promise.all([
    import('libp2p'),
    import('@libp2p/tcp'),
    import('@libp2p/noise'),
    import('@libp2p/yamux'),
    import('@multiformats/multiaddr'),
  ]);
  const peer = await createLibp2p({
    addresses: { listen: ['/ip4/127.0.0.1/tcp/0'] },
    transports: [tcp()],
    connectionEncrypters: [noise()],
    streamMuxers: [yamux()],
  });
  function readLines(stream: Awaited<ReturnType<typeof peer.dialProtocol>>, take: (line: string) => void) {
    let rest = '';
    stream.addEventListener('message', ({ data }) => {
      const lines = (rest + Buffer.from(data.subarray()).toString()).split('\n');
      rest = lines.pop()!;
      lines.forEach(take);
    });
  }
  if (address === undefined) {
    await peer.handle('/count/1', (stream) =>
      readLines(stream, (line) => stream.send(Buffer.from(`${answer(line)}\n`))),
    );
    return { address: String(peer.getMultiaddrs()[0]) };
  }
  const stream = await peer.dialProtocol(multiaddr(address), '/count/1');
  const waiting: ((reply: Output) => void)[] = [];
  readLines(stream, (line) => waiting.shift()!(JSON.parse(line)));
  return {
    call: (given) =>
      new Promise((resolve) => {
        waiting.push(resolve);
        stream.send(Buffer.from(`${JSON.stringify(given)}\n`));
      }),
  };
}

const init: PartyInit = JSON.parse(process.argv[2]!);
const party = await (init.way === 'mesh'
  ? joinMesh(init)
  : init.way === 'nats'
    ? joinNats(init.isWorker, init.address!)
    : joinLibp2p(init.address));
console.log(JSON.stringify({ address: party.address }));

const text = 'word '.repeat(40).trim();
for await (const line of createInterface({ input: process.stdin })) {
  const [count, concurrency]: [number, number] = JSON.parse(line);
  const timesMs: number[] = [];
  let sent = 0;
  async function callInTurn(): Promise<void> {
    while (sent < count) {
      const [id, startedMs] = [sent++, performance.now()];
      const reply = await party.call!({ id, text });
      if (reply.id !== id || reply.words !== 40) throw new Error(`A wrong reply: ${JSON.stringify(reply)}`);
      timesMs.push(performance.now() - startedMs);
    }
  }
  await Promise.all(Array.from({ length: concurrency }, callInTurn));
  console.log(JSON.stringify({ timesMs }));
}
process.exit();
