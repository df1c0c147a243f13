/** Runs a thin agent, and the library that its node runs for it, in one simulated program. Only JSON passes between them. */

import { startThinAgent } from '../../../client/thin/index.ts';
import type { NodeAddress } from '../../../client.ts';
import type { ThinHost } from '../../../protocol/connections/thin.ts';
import { type Frame, ThinClient, type ThinHandlers } from './thin-client.ts';

export function joinInProgram(node: NodeAddress, join: Frame, handlers: ThinHandlers): ThinClient {
  const client = new ThinClient((text) => agent.receive(text), handlers);
  const host: ThinHost = {
    node,
    transport: {
      openSocket: () => new WebSocket(node.url),
      // A simulated response has no headers.
      fetch: async (url, init) =>
        Object.assign(await fetch(url, init), { headers: new Map([['content-length', '0']]) }),
    },
    send: (text) => queueMicrotask(() => client.receive(text)),
    close: () => undefined,
    loadUsage: () => undefined,
    saveUsage: () => undefined,
  };

  const agent = startThinAgent({ type: 'join', ...join }, host);
  return client;
}
