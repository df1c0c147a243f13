/** Stands before a real model server, and records each completion with the server's own count of tokens. */
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';

export interface Completion {
  readonly prompt: unknown;
  readonly reply: string;
  readonly tokens: number;
  /** `undefined` if the client left before the end. */
  readonly status: number | undefined;
}

export async function startRecordingProxy(url: string) {
  const completions: Completion[] = [];

  const server = createServer((incoming, outgoing) => {
    const { method, headers } = incoming;
    const sent: Buffer[] = [];
    const received: Buffer[] = [];

    const upstream = request(new URL(incoming.url!, url), { method, headers }, (response) => {
      outgoing.writeHead(response.statusCode!, response.headers);
      response.on('data', (chunk) => received.push(chunk)).pipe(outgoing);
    });
    upstream.on('error', (error) => outgoing.destroy(error));
    incoming.on('data', (chunk) => sent.push(chunk)).pipe(upstream);

    outgoing.on('close', () => {
      if (!outgoing.writableFinished) upstream.destroy();
      if (!incoming.url!.endsWith('/chat/completions')) return;

      completions.push({
        prompt: JSON.parse(Buffer.concat(sent).toString()).messages.at(-1).content,
        ...readReply(Buffer.concat(received).toString()),
        status: outgoing.writableFinished ? outgoing.statusCode : undefined,
      });
    });
  });

  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  return { url: `http://127.0.0.1:${port}${new URL(url).pathname}`, completions, server };
}

/** Reads a whole reply, or the events of a stream. */
function readReply(body: string): Pick<Completion, 'reply' | 'tokens'> {
  const texts = body.startsWith('{') ? [body] : (body.match(/(?<=^data: )\{.*\}$/gm) ?? []);
  const events = texts.map((text) => JSON.parse(text));
  const choices = events.flatMap((event) => event.choices ?? []);

  return {
    reply: choices.map(({ message, delta }) => (message ?? delta)?.content ?? '').join(''),
    tokens: events.findLast(({ usage }) => usage)?.usage.total_tokens ?? 0,
  };
}
