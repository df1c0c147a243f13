/** `fetch` of a simulated program, for the routes of shared models and for simulated LLM servers. */
import { type ServeHttp, toConnectionError } from '../services/http-exchange.ts';
import type { Loop } from './event-loop.ts';

export interface FetchInit {
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>> | Headers;
  readonly body?: string | Uint8Array | null;
  readonly signal?: AbortSignal | null;
}

/** Receives a reply's body, and presents it to the program. */
export interface ResponseSink {
  readonly response: unknown;
  write(bytes: Uint8Array): void;
  end(): void;
  fail(error: unknown): void;
}

export type OpenResponse = (head: ResponseHead, hangUp: () => void) => ResponseSink;

interface ResponseHead {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
}

export interface FetchComponents {
  readonly loop: Loop;
  readonly send: ServeHttp;
  readonly openResponse: OpenResponse;
}

/** Fails as Node's `fetch` does. */
export function fetchVirtually({ loop, send, openResponse }: FetchComponents, url: URL, init: FetchInit) {
  const { method = 'GET', body, signal } = init;
  const headers = Object.fromEntries(new Headers(init.headers));

  return new loop.Promise((resolve, reject) => {
    signal?.throwIfAborted();
    let sink: ResponseSink | undefined;

    function close(): void {
      signal?.removeEventListener('abort', abort);
      hangUp();
    }

    function fail(error: unknown): void {
      close();
      sink?.fail(error);
      reject(error);
    }
    const abort = () => fail(signal?.reason);

    const hangUp = send(
      { method, url, headers, body: typeof body === 'string' ? Buffer.from(body) : Buffer.from(body ?? []) },
      {
        begin(status, replyHeaders) {
          sink = openResponse({ status, headers: replyHeaders }, close);
          resolve(sink.response);
        },
        write: (piece) => sink!.write(typeof piece === 'string' ? Buffer.from(piece) : piece),
        end() {
          close();
          sink!.end();
        },
        fail: (code) =>
          fail(new TypeError(sink ? 'terminated' : 'fetch failed', { cause: toConnectionError(code) })),
      },
    );
    signal?.addEventListener('abort', abort);
  });
}

/** The platform's own `Response`, which frameworks need. */
export const openWebResponse: OpenResponse = (head, hangUp) => {
  let body: ReadableStreamDefaultController<Uint8Array>;
  const stream = new ReadableStream<Uint8Array>({
    start(controller) {
      body = controller;
    },
    cancel: hangUp,
  });

  return {
    response: new Response(stream, head),
    write: (bytes) => body.enqueue(bytes),
    end: () => body.close(),
    fail: (error) => body.error(error),
  };
};

/** A response that is read whole. The promises of a web stream would settle only after a scenario has ended. */
export function createWholeResponses(loop: Loop): OpenResponse {
  return ({ status, headers }, hangUp) => {
    const chunks: Uint8Array[] = [];
    const text = loop.Promise.withResolvers<string>();
    // A program need not read the body.
    text.promise.catch(loop.adopt(() => undefined));

    return {
      response: {
        status,
        ok: status < 300,
        headers: new Headers(headers),
        body: { cancel: () => loop.settle(hangUp) },
        text: () => text.promise,
        json: () => text.promise.then(loop.adopt((json: string) => JSON.parse(json))),
      },
      write: (bytes) => chunks.push(bytes),
      end: () => text.resolve(Buffer.concat(chunks).toString()),
      fail: text.reject,
    };
  };
}
