/** Real nodes in the test's process, with defined agents and a shared provider. */
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { startThinAgent } from '../../../client/thin/index.ts';
import { type AgentDefinition, createAgentKey, type NodeAddress, startAgents } from '../../../index.ts';
import { useScene } from '../../node/model-sharing/scene.ts';

export function useRealNodes() {
  const scene = useScene({ loadThinAgents: async () => startThinAgent });
  const stateKey = createAgentKey();
  const warnings: string[] = [];

  function addressOf(token?: string, at = 0): NodeAddress {
    const node = scene.mesh.nodes[at]!;
    return { url: node.agentUrl, token: token ?? node.agentToken };
  }

  return {
    scene,
    warnings,
    addressOf,

    async start(definition: AgentDefinition, address = addressOf()) {
      const [running] = await startAgents([definition], {
        stateKey: await stateKey,
        connect: async () => ({ nodes: [address], key: await createAgentKey() }),
        onWarning: (text) => warnings.push(text),
        onError: () => undefined,
      });
      scene.atEnd(() => running!.stop(0));
      return running!;
    },

    /** Shares its model `scripted`, at 1 for a million input tokens and 2 for output. Returns the provider's own URL. */
    async shareProvider(
      serve: (request: IncomingMessage, response: ServerResponse) => unknown,
    ): Promise<string> {
      const server = createServer(serve).listen(0, '127.0.0.1');
      scene.atEnd(() => server.close().closeAllConnections());
      await once(server, 'listening');

      const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/v1`;
      scene.share(0, 'provider', { url, price: { in: 1, out: 2 } });
      await scene.untilListed('scripted', 1);
      return url;
    },
  };
}
