/**
 * A STUN server that only tells a client its public IPv4 address and port, which WebRTC needs to pass a NAT.
 * @see RFC 8489, sections 5 and 14.2
 */
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { AmpError } from '../../protocol/errors.ts';
import { TokenBucket } from './token-bucket.ts';

const headerBytes = 20;
const bindingRequest = 0x0001;
const bindingSuccess = 0x0101;
const magicCookie = 0x2112a442;
const xorMappedAddress = 0x0020;
/** A source address can be forged, so this limits the replies to 12 kB/s. A new path takes about two requests. */
const replyRate = { perSecond: 200, burst: 400 };

/** Returns the IPv4 address to bind: the node answers STUN only where it listens for other nodes. */
export function chooseStunHost(listen: readonly string[]): string {
  const hosts = listen.flatMap((address) => /^\/ip4\/([^/]+)/.exec(address)?.[1] ?? []);
  return hosts.find((host) => !host.startsWith('127.')) ?? '127.0.0.1';
}

/**
 * Returns a function that stops the server.
 * @throws AmpError AMP-1311 if the port cannot be opened
 */
export async function startStunServer(host: string, port: number): Promise<() => void> {
  const socket = createSocket('udp4');
  const bucket = new TokenBucket(replyRate, performance.now());
  socket.on('message', (request, from) => {
    if (!isBindingRequest(request) || from.port === 0 || !bucket.take(1, performance.now())) return;
    // The client repeats a request whose reply is lost.
    socket.send(encodeReply(request, from), from.port, from.address, () => undefined);
  });
  try {
    await once(socket.bind(port, host), 'listening');
  } catch (cause) {
    socket.close();
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new AmpError('AMP-1311', `The node could not open its stunPort: ${reason}.`, { reason }, cause);
  }
  // Some systems report a client's closed port as an error of this socket.
  socket.on('error', () => undefined);
  return () => void socket.close();
}

function isBindingRequest(packet: Buffer): boolean {
  return (
    packet.length >= headerBytes &&
    packet.readUInt16BE(0) === bindingRequest &&
    packet.readUInt16BE(2) === packet.length - headerBytes &&
    packet.readUInt32BE(4) === magicCookie
  );
}

function encodeReply(request: Buffer, { address, port }: { address: string; port: number }): Buffer {
  const reply = Buffer.alloc(headerBytes + 12);
  reply.writeUInt16BE(bindingSuccess, 0);
  reply.writeUInt16BE(12, 2);
  request.copy(reply, 4, 4, headerBytes);
  reply.writeUInt16BE(xorMappedAddress, 20);
  reply.writeUInt16BE(8, 22);
  // The address family IPv4.
  reply.writeUInt16BE(1, 24);
  reply.writeUInt16BE(port ^ (magicCookie >>> 16), 26);
  reply.writeInt32BE(Buffer.from(address.split('.').map(Number)).readInt32BE() ^ magicCookie, 28);
  return reply;
}
