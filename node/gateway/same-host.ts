/** Recognizes the connections that close at once when their agent dies. Those from a lost host stay open for a while. */
import type { IncomingMessage } from 'node:http';
import { isFromThisMachine } from '../http/tls.ts';

const proxyHeader = /^(forwarded|via|x-real-ip|x-forwarded-.+)$/;

/** Whether the client runs on this host. A local tunnel or proxy that adds no header looks like such a client. */
export function isSameHost({ socket, headers }: Pick<IncomingMessage, 'socket' | 'headers'>): boolean {
  return isFromThisMachine(socket) && !Object.keys(headers).some((name) => proxyHeader.test(name));
}
