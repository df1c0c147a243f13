/** One call's request at one server, from the caller's side. */
import type { ClientHttp2Stream, IncomingHttpHeaders } from 'node:http2';
import type { NodeId } from '../../protocol/brand.ts';
import type { InferenceRoute } from '../../protocol/models/shared-models.ts';
import type { Tunnels } from './tunnel.ts';
import { type CallHead, callEnded, encodeHead, wireHeaders } from './wire.ts';

export interface AttemptReply {
  readonly headers: IncomingHttpHeaders;
  readonly status: number;
  /** Reading the body throws if the answer breaks off. */
  readonly body: AsyncGenerator<Buffer>;
}

export interface AttemptListener {
  /** `load` counts the calls that run or wait at the server. A node of release 0.13.0 states no `slots`. */
  onState(state: 'queued' | 'granted', load: number, slots: number | undefined): void;
  /** Called once, however the attempt ends. */
  onClose(): void;
}

/** NGHTTP2_CANCEL */
const cancelCode = 8;

export function startAttempt(
  tunnels: Tunnels,
  { node, route, head }: { readonly node: NodeId; readonly route: InferenceRoute; readonly head: CallHead },
  listener: AttemptListener,
) {
  const reply = Promise.withResolvers<AttemptReply>();
  let stream: ClientHttp2Stream | undefined;
  let isClosed = false;
  let end = encodeURIComponent('the connection to its machine was lost');

  function close(error: unknown): void {
    reply.reject(error);
    if (!isClosed) listener.onClose();
    isClosed = true;
  }

  async function* read(opened: ClientHttp2Stream): AsyncGenerator<Buffer> {
    try {
      yield* opened;
    } catch (cause) {
      // If the whole answer arrived before reading began, Node yields it and then reports a premature close.
      if (end === 'complete' && opened.readableLength === 0) return;
      throw new Error(end === 'complete' ? 'its end was lost' : decodeURIComponent(end), { cause });
    }
    if (end !== 'complete') throw new Error(decodeURIComponent(end));
  }

  tunnels
    .connect(node)
    .then((session) => {
      if (isClosed) return;
      const opened = session.request({
        ':method': 'POST',
        ':path': route,
        [wireHeaders.head]: encodeHead(head),
      });
      stream = opened;
      opened.on('headers', (headers) =>
        listener.onState(
          headers[':status'] === 100 ? 'granted' : 'queued',
          Number(headers[wireHeaders.load]) || 0,
          Number(headers[wireHeaders.slots]) || undefined,
        ),
      );
      opened.once('response', (headers) =>
        reply.resolve({ headers, status: headers[':status']!, body: read(opened) }),
      );
      opened.once('trailers', (trailers) => {
        end = String(trailers[wireHeaders.end]);
      });
      opened.on('error', close).once('close', () => close(callEnded));
    })
    .catch(close);

  return {
    /** Rejects if the server's node is lost, or the attempt is cancelled, before it replies. */
    reply: reply.promise,
    send: (body: Buffer) => void stream?.end(body),
    cancel() {
      stream?.close(cancelCode);
      // A stream with unread data would otherwise stay open.
      stream?.resume();
      close(callEnded);
    },
  };
}

export type Attempt = ReturnType<typeof startAttempt>;
