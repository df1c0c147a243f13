/** Records what the nodes in this process send each other, before it is encrypted. */
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { onTestFinished, vi } from 'vitest';
import type { RunningNode } from '../../../node/index.ts';

/** A text search cannot find a compressed HTTP/2 header in the bytes. These channels report headers before compression. */
const headerChannels = ['http2.client.stream.created', 'http2.server.stream.finish'];

type Send = (this: object, data: { subarray(): Uint8Array }) => boolean;

/** Returns a function that returns all traffic so far. The recording ends with the test. */
export function recordTraffic(node: RunningNode): () => string {
  const [stream] = node.transport.libp2p.getConnections().flatMap(({ streams }) => streams);
  let base: { send: Send } = Object.getPrototypeOf(stream);
  while (!Object.hasOwn(base, 'send')) base = Object.getPrototypeOf(base);
  const { send } = base;
  const streams = new Map<object, Buffer[]>();
  const spy = vi.spyOn(base, 'send').mockImplementation(function (this: object, data) {
    if (!streams.has(this)) streams.set(this, []);
    streams.get(this)!.push(Buffer.from(data.subarray()));
    return send.call(this, data);
  });
  const headers: string[] = [];
  const onHeaders = (message: unknown) =>
    headers.push(JSON.stringify((message as { headers: object }).headers));
  for (const channel of headerChannels) subscribe(channel, onHeaders);
  onTestFinished(() => {
    spy.mockRestore();
    for (const channel of headerChannels) unsubscribe(channel, onHeaders);
  });
  return () => {
    const sent = [...streams.values()].map((pieces) => Buffer.concat(pieces).toString('latin1')).join('\n');
    // Signed records travel in base64url.
    const decoded = (sent.match(/(?<=")[\w-]{24,}/g) ?? []).map((text) =>
      Buffer.from(text, 'base64url').toString('latin1'),
    );
    return [...headers, sent, ...decoded].join('\n');
  };
}
