/** Writes the course of a call as one JSON reply or as server-sent events. */

import { once } from 'node:events';
import type { Response } from 'express';
import { encodeValue } from '../../client/calls/index.ts';
import type { Waiting } from '../../client/define/index.ts';
import { AmpError, type ErrorName, errorNameOf } from '../../protocol/errors.ts';
import { limits } from '../../protocol/limits.ts';

export interface Reply {
  accept(id: string): void;
  item(item: unknown): Promise<void>;
  restart(): void;
  wait?(waiting: Waiting): void;
  /** A stream has no output. */
  finish(output: unknown): Promise<void>;
}

export const traceHeader = 'x-amp-trace';

/** Proxies close a silent connection after about a minute. */
const keepAliveMs = 15_000;

const statuses = new Map<ErrorName | undefined, number>([
  ['too-large', 413],
  ['schema', 400],
  ['bad-usage', 400],
  ['no-right', 403],
  ['nobody-offered', 404],
  ['no-such-task', 404],
  ['wrong-task-state', 409],
  ['task-not-done', 422],
  ['overloaded', 429],
  ['queues-full', 429],
  ['no-majority', 503],
  ['timed-out', 504],
]);

/** Bytes become base64, and dates ISO 8601. */
async function toJson(value: unknown): Promise<string> {
  return JSON.stringify((await encodeValue('The output', value)).value);
}

export function openJsonReply(response: Response, isStream: boolean): Reply {
  let items: string[] = [];
  let length = 0;

  return {
    accept: (id) => void response.set('x-amp-call', id),
    async item(item) {
      items.push(await toJson(item));
      length += items.at(-1)!.length;
      if (length > limits.longBytesMax) {
        throw new AmpError(
          'AMP-1002',
          'The stream is too long for one reply.',
          {},
          undefined,
          'Accept text/event-stream.',
        );
      }
    },
    restart() {
      items = [];
      length = 0;
    },
    async finish(output) {
      response.type('json').send(isStream ? `{"items":[${items.join(',')}]}` : await toJson({ output }));
    },
  };
}

/** Returns the function that writes. The events begin with the first one, so that an earlier refusal still has its status. */
export function openEventStream(response: Response, closed: AbortSignal): (text: string) => boolean {
  function write(text: string): boolean {
    if (response.writableEnded) return true;
    if (!response.headersSent) {
      response.writeHead(200, {
        'content-type': 'text/event-stream',
        'cache-control': 'no-store',
        'x-accel-buffering': 'no',
      });
    }
    return response.write(text);
  }

  const timer = setInterval(() => write(':\n\n'), keepAliveMs);
  closed.addEventListener('abort', () => clearInterval(timer));
  return write;
}

export function openEventReply(response: Response, closed: AbortSignal): Reply {
  const write = openEventStream(response, closed);

  return {
    accept: (id) => void write(toEvent('start', JSON.stringify({ id }))),
    async item(item) {
      if (!write(toEvent('item', await toJson(item)))) await once(response, 'drain', { signal: closed });
    },
    restart: () => void write(toEvent('restart', '{}')),
    wait: (waiting) => void write(toEvent('waiting', JSON.stringify(waiting))),
    async finish(output) {
      write(toEvent('done', await toJson({ output })));
      response.end();
    },
  };
}

export async function sendFailure(response: Response, { code, message, facts }: AmpError): Promise<void> {
  const { outcome, kind, name, data } = facts;
  const body = await toJson({
    code,
    error: message,
    outcome,
    name,
    data,
    traceId: response.get(traceHeader),
  });

  if (response.headersSent) {
    response.end(toEvent('failed', body));
  } else {
    let status = statuses.get(errorNameOf(code)) ?? 502;
    if (kind === 'invalid') status = 400;
    else if (facts.isAway === true) status = 503;

    response.status(status).type('json').send(body);
  }
}

function toEvent(name: string, json: string): string {
  return `event: ${name}\ndata: ${json}\n\n`;
}
