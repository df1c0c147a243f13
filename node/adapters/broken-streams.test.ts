/** Streams and connections that break at a bad moment: the next message opens a new one. */
import { afterEach, expect, it } from 'vitest';
import { utf8 } from '../../protocol/bytes.ts';
import type { TransportEvent } from '../../protocol/ports.ts';
import { createSimDisk } from '../../sim/shell/index.ts';
import { untilReal as until } from '../../test/protocol/ports/world.ts';
import { createDirectLanes } from './direct-lanes.ts';
import { createLibp2pTransport, createSecureRng, createSystemClock, type Libp2pTransport } from './index.ts';

const topic = '/amp/1/broken/commons';
const rng = createSecureRng();
const clock = createSystemClock();
const running: Libp2pTransport[] = [];

afterEach(async () => {
  await Promise.all(running.splice(0).map((transport) => transport.stop()));
});

async function start(bootstrap: readonly string[] = []) {
  const transport = await createLibp2pTransport(
    { store: createSimDisk().open(), clock, rng },
    {
      seed: rng.bytes(32),
      meshId: 'broken',
      topics: [topic],
      bootstrap,
      listen: ['/ip4/127.0.0.1/tcp/0'],
    },
  );
  running.push(transport);
  const events: TransportEvent[] = [];
  transport.start((event) => void events.push(event));
  transport.subscribe(topic);
  await transport.listening();
  return { transport, events };
}

it('a stream that closed before anybody listened fails what waited for it, and the next message opens another', async () => {
  const { transport: receiver } = await start();
  const { transport: sender } = await start(receiver.addresses());
  const heard: string[] = [];
  const failed: string[] = [];
  const accepting = createDirectLanes(
    {
      clock,
      rng,
      onSendFailed: () => undefined,
      openStream: () => Promise.reject(new Error('unused')),
      onDirect: (_from, bytes) => void heard.push(new TextDecoder().decode(bytes)),
    },
    { dialTimeoutMs: 5_000 },
  );
  await receiver.handleStream('/lane', (stream, from) => accepting.accept(from, stream));
  let openedCount = 0;
  const lanes = createDirectLanes(
    {
      clock,
      rng,
      onDirect: () => undefined,
      onSendFailed: (_to, reason) => void failed.push(reason),
      async openStream(to, signal) {
        const stream = await sender.openStream(to, '/lane', signal);
        if (++openedCount === 1) stream.abort(new Error('lost at a bad moment'));
        return stream;
      },
    },
    { dialTimeoutMs: 5_000 },
  );
  lanes.send(receiver.self, utf8('one'));
  await until('the first message failed', () => failed.length === 1);
  lanes.wake(receiver.self);
  lanes.send(receiver.self, utf8('two'));
  await until('the second one settled', () => heard.length + failed.length > 1);
  expect({ heard, failed }).toEqual({ heard: ['two'], failed: ['unreachable'] });
  lanes.stop();
  accepting.stop();
});

it('a publication reaches a neighbour whose gossip stream broke while the connection stayed', async () => {
  const receiver = await start();
  const sender = await start(receiver.transport.addresses());
  const publishUntilHeard = async (text: string) => {
    const isHeard = () =>
      receiver.events.some(
        (event) => event.type === 'published' && Buffer.from(event.bytes).equals(utf8(text)),
      );
    sender.transport.publish(topic, utf8(text));
    await until(`"${text}" is heard`, isHeard);
  };
  await publishUntilHeard('before');
  const connection = sender.transport.libp2p.getConnections()[0]!;
  for (const stream of connection.streams) {
    if (stream.protocol.includes('meshsub') && stream.direction === 'outbound') {
      stream.abort(new Error('broken on purpose'));
    }
  }
  await publishUntilHeard('after');
  expect(connection.status).toBe('open');
});
