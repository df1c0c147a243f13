/** A loopback proxy between the tested agent and its node. It reports every frame, and can add frames or drop the connection. */
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { pipeline } from 'node:stream';
import { WebSocket, WebSocketServer } from 'ws';
import { batchSeparator } from '../../protocol/connections/batch-frame.ts';
import { thinSubprotocol } from '../../protocol/connections/thin.ts';

const subprotocols = ['amp.v1.json', thinSubprotocol] as const;

export type Frame = Readonly<Record<string, unknown>>;

export interface ProxyListeners {
  /** `frame` is empty if the text is not a JSON object. The node then answers with an error. */
  onFrame(from: 'agent' | 'node', frame: Frame): void;
  onWrongSubprotocol(): void;
}

export interface AgentProxy {
  readonly agentUrl: string;
  /** Whether the agent has connected with the subprotocol `amp.v1.thin`. */
  readonly isThin: boolean;
  /** Sends a frame to the agent, as if its node had sent it. */
  inject(frame: object): void;
  /** Keeps the agent's frames for which `take` returns true from the node, until the returned function is called. */
  intercept(take: (frame: Frame) => boolean): () => void;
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
  let isThin = false;
  let interceptor: ((frame: Frame) => boolean) | undefined;
  const sockets = new WebSocketServer({ server, path: pathname });
  sockets.on('connection', (agent, { headers }) => {
    const subprotocol = subprotocols.find((subprotocol) =>
      headers['sec-websocket-protocol']?.includes(subprotocol),
    );
    if (subprotocol === undefined) listeners.onWrongSubprotocol();
    isThin = subprotocol === thinSubprotocol;
    const node = new WebSocket(nodeUrl, subprotocol ?? subprotocols[0]);
    const early: (() => void)[] = [];
    node.on('open', () => {
      for (const send of early.splice(0)) send();
    });
    for (const [name, from, to] of [
      ['agent', agent, node],
      ['node', node, agent],
    ] as const) {
      from.on('message', (data, binary) => {
        const texts = String(data).split(batchSeparator);
        const kept = texts.filter((text) => {
          const frame = readFrame(text);
          listeners.onFrame(name, frame);
          return name === 'node' || interceptor?.(frame) !== true;
        });
        if (kept.length === 0) return;

        const send = () =>
          to.send(kept.length === texts.length ? data : kept.join(batchSeparator), { binary });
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
    get isThin() {
      return isThin;
    },
    intercept(take) {
      interceptor = take;
      return () => {
        interceptor = undefined;
      };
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
