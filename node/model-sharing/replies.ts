/** Ends the serving node's reply to a call, with the trailer that says whether it is complete. */
import type { OutgoingHttpHeaders, ServerHttp2Stream } from 'node:http2';
import type { ErrorCode } from '../../protocol/errors.ts';
import type { ModelApi } from '../../protocol/models/apis/index.ts';
import { toErrorBody, wireHeaders } from './wire.ts';

export const isOpen = (stream: ServerHttp2Stream) => !stream.closed && !stream.destroyed;

export function end(stream: ServerHttp2Stream, how: string, text = ''): void {
  if (!isOpen(stream)) return;
  stream.once('wantTrailers', () => isOpen(stream) && stream.sendTrailers({ [wireHeaders.end]: how }));
  stream.end(text);
}

export function respond(
  stream: ServerHttp2Stream,
  status: number,
  json: string,
  more?: OutgoingHttpHeaders,
): undefined {
  if (!isOpen(stream) || stream.headersSent) return;
  stream.respond(
    { ':status': status, 'content-type': 'application/json', ...more },
    { waitForTrailers: true },
  );
  end(stream, 'complete', json);
}

export function refuse(
  stream: ServerHttp2Stream,
  api: ModelApi,
  status: number,
  code: ErrorCode,
  why: string,
  more?: OutgoingHttpHeaders,
) {
  return respond(stream, status, JSON.stringify(toErrorBody(api, status, code, why)), more);
}
