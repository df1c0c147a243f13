/** A loopback proxy between the tested agent and its node. It reports every frame, and can add frames or drop the connection. */
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { pipeline } from 'node:stream';
import { WebSocket, WebSocketServer } from 'ws';
import { batchSeparator } from '../../protocol/batch-frame.ts';

const agentSubprotocol = 'amp.v1.json';

export type Frame = Readonly<Record<string, unknown>>;

export interface ProxyListeners {
  /** `frame` is empty if the text is not a JSON object. The node then answers with an error. */
  onFrame(from: 'agent' | 'node', frame: Frame): void;
  onWrongSubprotocol(): void;
}

export interface AgentProxy {
  readonly agentUrl: string;
  /** Sends a frame to the agent, as if its node had sent it. */
  inject(frame: object): void;
  dropConnections(): void;
  close(): void;
}

export async function startAgentProxy(nodeUrl: string, listeners: ProxyListeners): Promise<AgentProxy> {
  const { hostname, port, host, pathname } = new URL(nodeUrl);
  // Files travel over HTTP on the same port.
  const server = createServer((incoming, response) => {
    const { method, url: path, headers } = incoming;
    const end = (error: unknown) => error && response.destroy();
    const forwarded = request({ hostname, port, method, path, headers: { ...headers, host } }, (reply) =>
      pipeline(reply, response.writeHead(reply.statusCode ?? 502, reply.headers), end),
    );
    pipeline(incoming, forwarded, end);
  });
  const sockets = new WebSocketServer({ server, path: pathname });
  sockets.on('connection', (agent, { headers }) => {
    if (headers['sec-websocket-protocol']?.includes(agentSubprotocol) !== true)
      listeners.onWrongSubprotocol();
    const node = new WebSocket(nodeUrl, agentSubprotocol);
    const early: (() => void)[] = [];
    node.on('open', () => {
      for (const send of early.splice(0)) send();
    });
    for (const [name, from, to] of [
      ['agent', agent, node],
      ['node', node, agent],
    ] as const) {
      from.on('message', (data, binary) => {
        for (const text of String(data).split(batchSeparator)) listeners.onFrame(name, readFrame(text));
        const send = () => to.send(data, { binary });
        if (to.readyState === WebSocket.CONNECTING) early.push(send);
        else send();
      });
      from.on('close', () => to.close());
      from.on('error', () => to.terminate());
    }
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');

  function dropConnections(): void {
    for (const agent of sockets.clients) agent.terminate();
  }

  return {
    agentUrl: `ws://127.0.0.1:${(server.address() as AddressInfo).port}${pathname}`,
    inject(frame) {
      for (const agent of sockets.clients) agent.send(JSON.stringify(frame));
    },
    dropConnections,
    close() {
      dropConnections();
      server.close();
      server.closeAllConnections();
    },
  };
}

function readFrame(text: string): Frame {
  try {
    return Object(JSON.parse(text));
  } catch {
    return {};
  }
}
