/** Answers a request whose head the HTTP server cannot read. Unlike Node's own answer, that for a timeout has a cause. */
import { STATUS_CODES } from 'node:http';
import type { Duplex } from 'node:stream';
import { encodeCause } from '../../protocol/models/reply-cause.ts';
import { modelHeaders } from '../../protocol/models/shared-models.ts';

const timeoutCode = 'ERR_HTTP_REQUEST_TIMEOUT';
/** As in Node's own answers. Any other error has status 400. */
const statusOfCode: Readonly<Record<string, number>> = {
  [timeoutCode]: 408,
  HPE_CHUNK_EXTENSIONS_OVERFLOW: 413,
  HPE_HEADER_OVERFLOW: 431,
};
/** On an overloaded machine, an agent's LLM call can be late. A batch must not blame its input for that. */
const causeLine = `${modelHeaders.cause}: ${encodeCause({ fault: 'mesh', retryAfterMs: 0 })}`;

/** The listener of the server's `clientError`. */
export function refuseUnread({ code = '' }: NodeJS.ErrnoException, socket: Duplex): void {
  const status = statusOfCode[code] ?? 400;
  const lines = [`HTTP/1.1 ${status} ${STATUS_CODES[status]}`, 'Connection: close'];
  if (code === timeoutCode) lines.push(causeLine);

  // Node.js keeps a connection's present response there. Another head would become a part of its body.
  const { _httpMessage: response } = socket as { _httpMessage?: { readonly headersSent: boolean } };
  if (socket.writable && !response?.headersSent) socket.write(`${lines.join('\r\n')}\r\n\r\n`);
  socket.destroy();
}
