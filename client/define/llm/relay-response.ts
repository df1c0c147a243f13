/** Builds an HTTP response from parts that arrive from the network or from a record. */
import type { NodeReply } from '../../connection/index.ts';

/** The head comes first, and then the chunks of the body. */
export type ResponsePart = ResponseInit | Uint8Array;

export function describeHead({ status, statusText, headers }: NodeReply): ResponseInit {
  return { status, statusText, headers: [...headers].filter(([name]) => name !== 'set-cookie') };
}

export const isEventStream = (headers: Pick<Headers, 'get'>) =>
  /event-stream|ndjson/.test(headers.get('content-type') ?? '');

/**
 * A stream is returned with its head, and any other response once `produce` has ended. `left` aborts if the reader
 * cancels the body.
 */
export async function relayResponse(
  produce: (onPart: (part: ResponsePart) => void, left: AbortSignal) => Promise<void>,
): Promise<Response> {
  const head = Promise.withResolvers<ResponseInit>();
  const left = new AbortController();
  let sink!: ReadableStreamDefaultController<Uint8Array>;
  let failure: { readonly error: unknown } | undefined;
  const body = new ReadableStream<Uint8Array>(
    {
      start(controller) {
        sink = controller;
      },
      pull: failIfDrained,
      async cancel(reason) {
        left.abort(reason);
        await Promise.allSettled([produced]);
      },
    },
    { highWaterMark: 0 },
  );

  /** An error discards queued chunks. LLM clients abort a stream after its last event, so a record often ends with one. */
  function failIfDrained(): void {
    if (failure !== undefined && sink.desiredSize === 0) sink.error(failure.error);
  }

  function onPart(part: ResponsePart): void {
    if (!ArrayBuffer.isView(part)) head.resolve(part);
    else if (!left.signal.aborted) sink.enqueue(part);
  }

  const produced = produce(onPart, left.signal);
  produced.then(
    () => left.signal.aborted || sink.close(),
    (error: unknown) => {
      head.reject(error);
      failure = { error };
      failIfDrained();
    },
  );

  const init = await head.promise;
  const response = new Response([204, 205, 304].includes(init.status!) ? null : body, init);
  if (!isEventStream(response.headers)) await produced;
  return response;
}
