/** Runs defined agents on simulated nodes, and counts the bytes that the nodes send them. */
import { sleep } from '../../../client/connection/index.ts';
import {
  type AgentDefinition,
  createAgentKey,
  defineAgent,
  type Self,
  startAgents,
} from '../../../client.ts';
import { addressOfPlace } from '../../../sim/programs/virtual-network.ts';
import { runVirtually } from '../../../testing/virtual-world.ts';

export interface CountedMesh {
  readonly user: Self;
  readonly started: readonly Self[];
  /** The bytes during `work`, and in the seconds after it. */
  countBytes(work: () => Promise<unknown>): Promise<number>;
}

export function withCountedMesh<Result>(
  agents: readonly AgentDefinition[],
  play: (mesh: CountedMesh) => Promise<Result>,
  nodes = 4,
): Promise<Result> {
  return runVirtually({ nodes, seed: 1, timeLimitMs: 900_000 }, async ({ world, abort }) => {
    let bytes = 0;
    for (const { index } of world.places) {
      const service = world.boot(index).agents;
      const connect = service.connect.bind(service);
      service.connect = (agent, link, facts) => {
        const { send } = link;
        link.send = (text, mailId) => {
          // Every connection has keep-alive pings.
          if (!text.startsWith('{"type":"pong"')) bytes += text.length;
          send(text, mailId);
        };
        connect(agent, link, facts);
      };
    }
    await sleep(3_000);

    let placed = 0;
    const [user, ...started] = await startAgents([defineAgent({ name: 'user' }), ...agents], {
      connect: async () => ({ nodes: [addressOfPlace(placed++ % nodes)], key: await createAgentKey() }),
      onError: (_, error) => abort(error),
      onWarning: (text) => abort(new Error(text)),
    });
    await sleep(5_000);

    async function countBytes(work: () => Promise<unknown>): Promise<number> {
      const before = bytes;
      await work();
      await sleep(2_000);
      return bytes - before;
    }
    return play({ user: user!, started, countBytes });
  });
}
