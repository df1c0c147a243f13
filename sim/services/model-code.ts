/** The real scheduler, router, pacer and ledger for a simulated node, and the real agent that shares a server. */
import { Registry } from 'prom-client';
import type { AgentSeat } from '../../apps/host/agent-kind.ts';
import { createModelShareKind } from '../../apps/llm/sharing/model-share.ts';
import type { ModelShareSettings } from '../../apps/llm/sharing/share-settings.ts';
import {
  type AgentKey,
  connectAgent,
  createAgentKey,
  createMemoryStore,
} from '../../client/connection/index.ts';
import { createModelService, readModelSettings } from '../../node/llm-scheduler/index.ts';
import { createModelSharing } from '../../node/model-sharing/index.ts';
import { addressOfPlace, simulatedTokens } from '../programs/simulated-tokens.ts';
import type { ServeHttp } from './http-exchange.ts';
import { serveModelRoutes } from './model-routes.ts';
import type { NodeLife, NodeLinks } from './node-life.ts';
import { createPost } from './virtual-post.ts';
import { createTunnelNetwork } from './virtual-tunnels.ts';

export interface NodeModels {
  /** Starts the agent that shares a server. It keeps its key and its store when the node restarts. */
  share(name: string, settings: ModelShareSettings): void;
  stop(): Promise<void>;
}

export interface ModelMeshInit {
  readonly meshId: string;
  nameOf(node: string): string | undefined;
}

const noSecrets = { read: () => undefined, hide: (text: string) => text };

/** Returns a function that opens the shared models of one node. */
export function createModelMesh(links: NodeLinks, { meshId, nameOf }: ModelMeshInit) {
  const openTunnels = createTunnelNetwork(links);
  const shares = new Map<string, { readonly key: Promise<AgentKey>; readonly store: AgentSeat['store'] }>();

  async function share({ index, onProblem }: NodeLife, name: string, settings: ModelShareSettings) {
    const { key, store } = shares.getOrInsertComputed(name, () => ({
      key: createAgentKey(),
      store: createMemoryStore(),
    }));
    const address = { ...addressOfPlace(index), token: simulatedTokens.operator };
    const agent = await connectAgent({ nodes: [address], name, key: await key });

    const ignore = () => undefined;
    const seat = { agent, store, folder: '', note: ignore, warn: onProblem, onDrain: ignore };
    createModelShareKind(name, settings, noSecrets).serve(seat);
  }

  async function openSharing(life: NodeLife) {
    const { peer, keys, store } = life;
    const scheduler = createModelService(
      { registry: new Registry(), note: (event) => peer.events.noteUnhurried(event) },
      readModelSettings({}),
    );
    const models = await createModelSharing(
      {
        peer,
        keys,
        store,
        scheduler,
        nameOf,
        post: createPost(life.request),
        openTunnels: (onRequest) => openTunnels(life, onRequest),
      },
      {
        meshId,
        name: `n${life.index}`,
        routerSettings: () => ({}),
        onFatal: (error) =>
          life.run(() => {
            throw error;
          }),
      },
    );

    // The runtime calls these outside of any process, where the clock and the timers are the real ones.
    peer.agents.serveSlots({
      receive: (agent, message) => life.run(() => models.receive(agent, message)),
      gone: (agent) => life.run(() => models.gone(agent)),
    });
    return models;
  }

  return function openModels(life: NodeLife, listen: (serve: ServeHttp) => void): NodeModels {
    const opening = openSharing(life).then((models) => {
      listen(serveModelRoutes(models));
      return models;
    });

    return {
      share: (name, settings) => void opening.then(() => share(life, name, settings)),
      stop: async () => (await opening).stop(),
    };
  };
}
