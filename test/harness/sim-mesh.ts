/** A small mesh of full peers in virtual time, with agents that only record what they receive. */

import {
  createMeshPeer,
  type MeshPeer,
  type MeshPeerComponents,
  type MeshPeerInit,
} from '../../node/runtime/mesh-peer.ts';
import type { LocalAgent } from '../../node/runtime/presence/index.ts';
import type { Did } from '../../protocol/brand.ts';
import { envelopeDomain } from '../../protocol/decode.ts';
import { createMessageId } from '../../protocol/message-id.ts';
import { signObject } from '../../protocol/signing/signing.ts';
import { PeerWorld, type PeerWorldInit } from '../../sim/peers/index.ts';

export type Heard = Record<string, unknown> & { readonly type: string };

export interface TestAgent {
  readonly did: Did;
  readonly name: string;
  readonly heard: Heard[];
  /** Delivered envelopes only. */
  readonly messages: () => Heard[];
  send(message: Record<string, unknown>): void;
  of(type: string): Heard[];
  disconnect(): void;
}

export interface SimMeshInit
  extends Partial<Pick<PeerWorldInit, 'faults' | 'link' | 'connections' | 'skewsMs' | 'index'>> {
  readonly lossShare?: number;
  /** Called at each start of a peer. */
  readonly addComponents?: (at: number, given: MeshPeerComponents) => Partial<MeshPeerComponents>;
}

export function createSimMesh(
  peerCount: number,
  seed = 1,
  { lossShare = 0, addComponents, ...init }: SimMeshInit = {},
  /** Settings of single peers, by index. */
  peerInits: Readonly<Record<number, Partial<MeshPeerInit>>> = {},
) {
  const made: Parameters<typeof createMeshPeer>[] = [];
  const world = new PeerWorld({
    seed,
    peerCount,
    link: { latency: { kind: 'uniform', minMs: 1, maxMs: 20 }, lossShare },
    ...init,
    createPeer: (components, peerInit) => {
      const at = Number(peerInit.nodeName.slice(1));
      made[at] = [
        { ...components, ...addComponents?.(at, components) },
        { ...peerInit, ...peerInits[at] },
      ];
      return createMeshPeer(...made[at]);
    },
  });
  const { kernel } = world;
  const peers = world.places.map(({ index }) => world.boot(index));
  kernel.runFor(100);

  function join(
    at: number,
    name: string,
    capability?: string,
    facts: { acknowledge?: boolean; resume?: string } = {},
  ): TestAgent & { resume: string | undefined } {
    const peer = peers[at]!;
    const attached = peer.local.attachHosted(name, facts.resume);
    if (!attached.ok) throw new Error(attached.refusal.message);
    const agent: LocalAgent = attached.value.agent;
    const heard: Heard[] = [];
    const link = {
      send(text: string, mailId?: string) {
        heard.push(JSON.parse(text) as Heard);
        if (mailId !== undefined && facts.acknowledge !== false) {
          kernel.schedule(kernel.nowMs() + 1, () => peer.agents.acknowledge(agent, [mailId], 'delivered'));
        }
      },
      supersede() {
        heard.push({ type: 'superseded' });
      },
    };
    peer.agents.connect(
      agent,
      link,
      capability === undefined ? {} : { capabilities: [{ text: capability }] },
    );
    kernel.runFor(50);
    return {
      did: agent.did,
      name,
      heard,
      resume: attached.value.resume,
      messages: () => heard.filter((frame) => typeof frame.sig === 'string'),
      of: (type) => heard.filter((frame) => frame.type === type),
      send: (message) => peer.agents.receive(agent, JSON.stringify(message)),
      disconnect: () => peer.agents.disconnect(agent, link),
    };
  }

  return {
    kernel,
    /** A key store without an identity, for verifying signatures. */
    checker: world.agentKeys,
    network: world.gossip,
    peers,
    disks: world.places.map(({ disk }) => disk),
    join,
    componentsOf: (at: number) => made[at]![0],
    /** The message as an agent of that peer would hand it in if it held its own key. */
    sign(at: number, from: Did, draft: object) {
      const [{ keys, rng, clock }, { mesh }] = made[at]!;
      const head = {
        amp: '1',
        id: createMessageId(clock.nowMs(), rng),
        mesh,
        from,
        at: clock.nowMs(),
        ttlMs: 600_000,
      };
      return signObject(keys, from, envelopeDomain, { ...head, ...draft });
    },
    run: (ms: number) => kernel.runFor(ms),
    /** The process dies: no goodbye, and what was not committed is gone. */
    crash: (at: number) => world.crash(at),
    restart(at: number): MeshPeer {
      peers[at] = world.boot(at);
      return peers[at];
    },
  };
}
