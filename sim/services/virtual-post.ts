/** Stands in for the HTTP client of `node/model-sharing/upstream.ts`, and fails with the error codes of Node's. */
import type { IncomingMessage } from 'node:http';
import type { Post } from '../../node/model-sharing/index.ts';
import { ByteQueue } from './byte-queue.ts';
import { type ServeHttp, toConnectionError } from './http-exchange.ts';

export function createPost(send: ServeHttp): Post {
  return (server, request, body, signal) =>
    new Promise((resolve, reject) => {
      signal.throwIfAborted();
      const received = new ByteQueue();
      let encoding: BufferEncoding | undefined;

      function destroy(error: unknown = toConnectionError('ECONNRESET')): void {
        hangUp();
        received.end(error);
        reject(error);
      }

      const response = {
        destroy,
        setEncoding(name: BufferEncoding) {
          encoding = name;
          return this;
        },
        async *[Symbol.asyncIterator]() {
          try {
            for await (const chunk of received) yield encoding ? chunk.toString(encoding) : chunk;
          } finally {
            hangUp();
          }
        },
      };

      const headers = request.api.mergeHeaders(server.headers, request.headers);
      const hangUp = send(
        { method: 'POST', url: new URL(`${server.url}${request.route}`), headers, body: Buffer.from(body) },
        {
          begin: (statusCode, replyHeaders) =>
            resolve({ ...response, statusCode, headers: replyHeaders } as unknown as IncomingMessage),
          write: (piece) => received.push(piece),
          end: () => received.end(),
          fail: (code) => destroy(toConnectionError(code)),
        },
      );
      signal.addEventListener('abort', () => destroy(signal.reason));
    });
}
