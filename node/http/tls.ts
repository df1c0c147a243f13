/**
 * TLS for the agent port. Connections from other machines must use it. Programs on this machine may still use plain
 * HTTP on the same port, so they need not trust the certificate.
 */
import { readFileSync } from 'node:fs';
import type { Server } from 'node:http';
import type { Socket } from 'node:net';
import { createSecureContext, createServer, type TlsOptions } from 'node:tls';
import { AmpError } from '../../protocol/errors.ts';

export interface TlsSettings {
  /** Path of a PEM certificate chain for the agent port. @default no TLS */
  readonly tlsCert?: string;
  /** Path of its PEM private key. */
  readonly tlsKey?: string;
}

/** The content type of a TLS handshake record (RFC 8446 §5.1). No HTTP method starts with this byte. */
const handshakeByte = 22;
const handshakeTimeoutMs = 10_000;
const refusal =
  'HTTP/1.1 400 Bad Request\r\nconnection: close\r\n\r\nThis node requires TLS: use https:// or wss://.\n';

/** @throws AmpError AMP-1501 if a file is missing, is not PEM, or the key does not match the certificate. */
export function readTlsFiles({ tlsCert = '', tlsKey = '' }: TlsSettings): TlsOptions | undefined {
  if (tlsCert === '' && tlsKey === '') return undefined;
  if (tlsCert === '' || tlsKey === '') {
    throw new AmpError('AMP-1501', 'TLS needs both tlsCert and tlsKey.', { name: 'tlsCert' });
  }
  try {
    const files = { cert: readFileSync(tlsCert), key: readFileSync(tlsKey) };
    createSecureContext(files);
    return files;
  } catch (cause) {
    const what = `The TLS certificate ${tlsCert} and key ${tlsKey} cannot be used: ${(cause as Error).message}.`;
    throw new AmpError('AMP-1501', what, { name: 'tlsCert' }, cause);
  }
}

/** Makes an HTTP server accept TLS, and refuse plain connections from other machines. */
export function addTls(server: Server, options: TlsOptions): void {
  const serveHttp = server.listeners('connection')[0]!.bind(server);
  const tls = createServer({ ...options, handshakeTimeout: handshakeTimeoutMs }, (socket) =>
    serveHttp(socket),
  );
  tls.on('tlsClientError', (_error, socket) => socket.destroy());
  server.removeAllListeners('connection').on('connection', (socket: Socket) => {
    const drop = () => socket.destroy();
    const timer = setTimeout(drop, handshakeTimeoutMs).unref();
    socket.on('error', drop).once('readable', () => {
      const first: Buffer | null = socket.read(1);
      if (first === null) return drop();
      socket.unshift(first);
      const isTls = first[0] === handshakeByte;
      if (!isTls && !isFromThisMachine(socket)) return socket.resume().end(refusal);
      clearTimeout(timer);
      return isTls ? tls.emit('connection', socket) : serveHttp(socket);
    });
  });
}

/** Whether the other end of a connection is on this host. */
export function isFromThisMachine({ remoteAddress = '', localAddress }: Socket): boolean {
  return remoteAddress === localAddress || /^(::ffff:)?127\./.test(remoteAddress);
}
