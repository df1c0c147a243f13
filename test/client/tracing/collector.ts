/** An OTLP collector that takes only protobuf, as Phoenix does. The field numbers are those of OTLP's `trace.proto`. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import type { SeenSpan } from './recorded-spans.ts';

type Field = readonly [number: number, value: Buffer | number];

export async function startCollector() {
  const spans: SeenSpan[] = [];
  const bodies: Buffer[] = [];

  const server = createServer(async (request, response) => {
    const body = await buffer(request);
    if (request.url !== '/v1/traces' || request.headers['content-type'] !== 'application/x-protobuf') {
      return response.writeHead(415).end();
    }

    bodies.push(body);
    const scopes = listBytes(body, 1).flatMap((resource) => listBytes(resource, 2));
    spans.push(...scopes.flatMap((scope) => listBytes(scope, 2)).map(readSpan));
    return response.end();
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');

  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    spans,
    /** Looks at every byte, so also at the fields that `spans` leaves out. */
    hasGot: (text: string) => bodies.some((body) => body.includes(text)),
    stop: () => server.close().closeAllConnections(),
  };
}

function readSpan(bytes: Buffer): SeenSpan {
  const first = (number: number) => listBytes(bytes, number)[0];
  const toMs = (nanos: Buffer | undefined) => Number(nanos!.readBigUInt64LE()) / 1e6;
  return {
    traceId: first(1)!.toString('hex'),
    spanId: first(2)!.toString('hex'),
    parentId: first(4)?.toString('hex') || undefined,
    name: String(first(5)),
    startMs: toMs(first(7)),
    endMs: toMs(first(8)),
    attributes: Object.fromEntries(listBytes(bytes, 9).map(readAttribute)),
    details: [...listBytes(bytes, 11), first(15)].join(),
  };
}

function readAttribute(bytes: Buffer): [string, unknown] {
  const [[kind, value] = [0, 0]] = readFields(listBytes(bytes, 2)[0]!);
  const key = String(listBytes(bytes, 1)[0]);
  if (typeof value === 'number') return [key, kind === 2 ? value === 1 : value];
  return [key, kind === 4 ? value.readDoubleLE() : String(value)];
}

function listBytes(message: Buffer, wanted: number): Buffer[] {
  return readFields(message).flatMap(([number, value]) =>
    number === wanted && typeof value !== 'number' ? [value] : [],
  );
}

function readFields(message: Buffer): Field[] {
  const fields: Field[] = [];
  let at = 0;

  function readVarint(): number {
    const byte = message[at++]!;
    return byte < 128 ? byte : byte - 128 + 128 * readVarint();
  }

  function readBytes(count: number): Buffer {
    at += count;
    return message.subarray(at - count, at);
  }

  while (at < message.length) {
    const tag = readVarint();
    const type = tag & 7;
    const fixedLength = type === 1 ? 8 : 4;
    const length = type === 2 ? readVarint() : fixedLength;
    fields.push([tag >> 3, type === 0 ? readVarint() : readBytes(length)]);
  }
  return fields;
}
