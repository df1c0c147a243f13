/**
 * The baseline process of `bench ws`: a WebSocket relay that only parses, validates, canonicalizes and signs each
 * message. With the argument `bare` it forwards the text unchanged. Prints its port on stdout.
 */

import { type WebSocket, WebSocketServer } from 'ws';
import { createEd25519Keys } from '../../node/adapters/ed25519-keys.ts';
import { createSecureRng } from '../../node/adapters/secure-rng.ts';
import { createSystemClock } from '../../node/adapters/system-clock.ts';
import { EnvelopeService, type Signer } from '../../node/runtime/core/index.ts';
import { readAgentMessage } from '../../protocol/decode.ts';
import { limits } from '../../protocol/limits.ts';
import { createMapStore } from './map-store.ts';

const isBare = process.argv[2] === 'bare';
const rng = createSecureRng();
const clock = createSystemClock();
const keys = createEd25519Keys({ store: createMapStore(), rng });
const service = new EnvelopeService({ clock, rng, keys, mesh: 'relay' }, { authorize: () => undefined });
const sockets = new Map<string, WebSocket>();

const server = new WebSocketServer({
  host: '127.0.0.1',
  port: 0,
  maxPayload: limits.messageBytesMax,
  perMessageDeflate: false,
});
server.on('listening', () =>
  process.stdout.write(`${JSON.stringify({ port: (server.address() as { port: number }).port })}\n`),
);
server.on('connection', (socket) => {
  const did = keys.create();
  const signer: Signer = { agent: did, name: `agent-${sockets.size}`, key: did };
  let isJoined = false;
  socket.on('message', (data) => {
    const text = (data as Buffer).toString('utf8');
    if (isJoined) return isBare ? handOn(did, text) : relay(signer, text);
    isJoined = true;
    sockets.set(did, socket);
    socket.send(JSON.stringify({ type: 'welcome', did }));
  });
  socket.on('close', () => sockets.delete(did));
});

function relay(signer: Signer, text: string): void {
  const read = readAgentMessage(text);
  if (!read.ok || read.value.kind !== 'draft') throw new Error('the driver sends drafts only');
  const { envelope, text: signed } = service.seal(read.value.draft, signer);
  sockets.get(envelope.to as string)?.send(signed);
}

function handOn(from: string, text: string): void {
  for (const [did, socket] of sockets) if (did !== from) socket.send(text);
}
