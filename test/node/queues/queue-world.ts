/** Full peers in virtual time, with agents that speak to queues over the wire. */

import { type Access, agentAccess } from '../../../node/permissions/index.ts';
import { createMeshPeer, type MeshPeer, type MeshPeerInit } from '../../../node/runtime/mesh-peer.ts';
import type { LocalAgent } from '../../../node/runtime/presence/index.ts';
import type { Did } from '../../../protocol/brand.ts';
import type { Store, Write } from '../../../protocol/ports.ts';
import type { QueueVerb } from '../../../protocol/queue/requests.ts';
import { keeperBuckets, restoreMarker } from '../../../protocol/raft/index.ts';
import { PeerWorld, type PeerWorldInit } from '../../../sim/peers/index.ts';

export interface QueueWorldInit
  extends Pick<PeerWorldInit, 'faults' | 'createPeer' | 'skewsMs'>,
    Partial<Pick<PeerWorldInit, 'link'>>,
    Pick<MeshPeerInit, 'keptEntriesLengthMax'> {
  readonly seed?: number;
  readonly nodeCount: number;
  /** Only the first so many nodes may keep. @default all */
  readonly trustedCount?: number;
  /** Nodes that are not started at first. */
  readonly absent?: readonly number[];
  readonly neverKeepers?: readonly number[];
}

type Then<Item> = (items: readonly Item[], code?: string, next?: string) => void;

export function createQueueWorld({
  nodeCount,
  seed = 1,
  trustedCount = 0,
  createPeer = createMeshPeer,
  keptEntriesLengthMax,
  absent = [],
  neverKeepers = [],
  ...rest
}: QueueWorldInit) {
  /** The setting `keepers`, as indexes of nodes. A node reads it when it starts. */
  const settings = { keepers: Array.from({ length: trustedCount }, (_, index) => index) };
  const world: PeerWorld = new PeerWorld({
    link: { latency: { kind: 'uniform', minMs: 1, maxMs: 20 } },
    seed,
    peerCount: nodeCount,
    eventsMax: 100,
    ...rest,
    createPeer(components, init) {
      const keepers = settings.keepers.map((index) => String(world.places[index]!.node) as Did);
      const neverKeeper = neverKeepers.some((index) => init.nodeName === `n${index}`);
      return createPeer(components, { ...init, keepers, neverKeeper, keptEntriesLengthMax });
    },
  });
  for (const { index } of world.places) if (!absent.includes(index)) world.boot(index);
  world.run(100);
  const later = (ms: number, action: () => void) =>
    void world.kernel.schedule(world.nowMs + Math.ceil(ms), action);
  const reattach: (() => void)[] = [];
  let count = 0;

  /** An agent with its own key: when its node dies it goes to the next, and repeats what was not answered. */
  function join(home: number, queue: string, access: Access = agentAccess) {
    const did = world.agentKeys.create();
    const open = new Map<string, { readonly text: string; readonly onAnswer: Then<never> }>();
    let at: { readonly peer: MeshPeer; readonly agent: LocalAgent } | undefined;
    const isAttached = () => world.places.some(({ peer }) => peer !== undefined && peer === at?.peer);
    const say = (text: string) => isAttached() && at!.peer.agents.receive(at!.agent, text);

    function hear(text: string): void {
      const { request, about = request, items = [], code, explain } = JSON.parse(text);
      const asked = open.get(about);
      if (asked === undefined) return;
      if (code === 'AMP-2001') return void say(asked.text);
      open.delete(about);
      asked.onAnswer(items, code, explain?.next);
    }

    function attach(): void {
      const peer = [...world.places.slice(home), ...world.places].find(
        (place) => place.peer !== undefined,
      )?.peer;
      if (isAttached() || peer === undefined) return;
      const proposal = peer.local.proposeAttachment(
        did,
        `a${did.slice(-6)}`,
        (at?.agent.attachment.seq ?? 0) + 1,
      );
      const attached = peer.local.attachSovereign(proposal, world.signAttachment(did, proposal));
      if (!attached.ok) throw new Error(attached.refusal.message);
      at = { peer, agent: attached.value.agent };
      peer.agents.connect(
        at.agent,
        { access, send: (text) => later(1, () => hear(text)), supersede: () => undefined },
        {},
      );
      for (const { text } of open.values()) say(text);
    }

    function ask<Item>(verb: QueueVerb, said: object, then: Then<Item> = () => undefined): void {
      const request = `r${++count}`;
      const text = JSON.stringify({ type: 'queue', request, ticket: request, do: verb, queue, with: said });
      open.set(request, { text, onAnswer: then });
      say(text);
    }

    /** Run the world until the answer is there. @throws Error with the code of a refusal, or after a minute. */
    function call<Item>(verb: QueueVerb, said: object = {}): readonly Item[] {
      let answer: Parameters<Then<Item>> | undefined;
      ask<Item>(verb, said, (...all) => (answer = all));
      for (let waited = 0; answer === undefined && waited < 60_000; waited += 20) world.run(20);
      if (answer === undefined || answer[1] !== undefined) {
        throw new Error(answer?.[1] ?? `no answer to ${verb}`);
      }
      return answer[0];
    }

    attach();
    reattach.push(attach);
    return { did, ask, call, attachment: () => at!.agent.attachment };
  }

  const moveAgents = () => later(100, () => reattach.map((attach) => attach()));
  const readRows = (store: Store): Write[] =>
    Object.values(keeperBuckets).flatMap((bucket) =>
      store.scan(bucket, '', '', 1e6).map((row) => ({ bucket, ...row })),
    );
  return {
    settings,
    /** Copies the Raft state of a running node. */
    backUp: (index: number) => readRows(world.places[index]!.store!),
    /** Replaces the Raft state of a stopped node, as `ampmesh restore` does. */
    restore(index: number, backup: readonly Write[]): void {
      const store = world.places[index]!.disk.open();
      const deletions = readRows(store).map((row) => ({ ...row, value: null }));
      store.commit([...deletions, ...backup, restoreMarker(`restore-${++count}`)]);
      store.close();
    },
    /** Shuts a node down cleanly, as SIGTERM does. It is gone within five seconds. */
    stop(index: number): void {
      const { peer } = world.places[index]!;
      function exit(): void {
        if (world.places[index]!.peer === peer) world.crash(index);
        moveAgents();
      }
      peer?.keeping.service.leave(() => later(30, exit));
      later(5_000, exit);
    },
    world,
    later,
    join,
    /** -1 if there is no leader. */
    findLeader: () => world.places.findIndex(({ peer }) => peer?.keeping.made?.machine.service !== undefined),
    crash(index: number): void {
      world.crash(index);
      moveAgents();
    },
    setClock(index: number, aheadMs: number): void {
      world.setClock(index, aheadMs);
      moveAgents();
    },
    boot(index: number): void {
      if (world.places[index]!.peer === undefined) world.boot(index);
      moveAgents();
    },
  };
}
