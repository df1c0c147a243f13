/** Counts the AMP messages between agents and their nodes, as a proxy in front of each node. */
import { once } from 'node:events';
import { createServer, request as forward } from 'node:http';
import type { AddressInfo } from 'node:net';
import { type RawData, WebSocket, WebSocketServer } from 'ws';
import { batchSeparator } from '../../protocol/connections/batch-frame.ts';

export function createMessageCounter(endings: (() => unknown)[]) {
  /** `all` has both directions, with receipts and queries. `signed` counts what agents send to each other. */
  const counts = { all: 0, signed: 0 };

  function count(frame: RawData, isFromAgent: boolean): string {
    for (const text of String(frame).split(batchSeparator)) {
      counts.all += 1;
      if (isFromAgent && 'sig' in JSON.parse(text)) counts.signed += 1;
    }
    return String(frame);
  }

  /** Returns the address that agents use in place of `agentUrl`. */
  async function proxy(agentUrl: string): Promise<string> {
    const url = new URL(agentUrl);
    const { hostname, port } = url;
    const server = createServer((request, response) => {
      const { url: path, method, headers } = request;
      const onward = forward({ hostname, port, path, method, headers }, (reply) =>
        reply.pipe(response.writeHead(reply.statusCode!, reply.headers)),
      );
      request.pipe(onward).on('error', () => response.destroy());
    });
    new WebSocketServer({ server }).on('connection', (agent) => {
      const node = new WebSocket(agentUrl, agent.protocol);
      agent.pause();
      node.on('open', () => agent.resume());
      for (const [from, to] of [
        [agent, node],
        [node, agent],
      ] as const) {
        from.on('message', (frame) => to.send(count(frame, from === agent)));
        for (const end of ['close', 'error']) from.on(end, () => to.terminate());
      }
    });
    await once(server.listen(0, hostname), 'listening');
    endings.push(() => server.close());
    url.port = String((server.address() as AddressInfo).port);
    return url.href;
  }

  return { counts, proxy };
}
