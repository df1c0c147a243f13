/** A mesh of real nodes in this process, with the link delays of a simulated run, to which user agents can attach. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { toNodeId } from '../../node/adapters/index.ts';
import type { NodeInit } from '../../node/node-init.ts';
import type { RunningNode } from '../../node/start-node.ts';
import { AmpError } from '../../protocol/errors.ts';
import type { LinkSettings } from '../network/link-model.ts';
import { linkPeers } from '../peers/index.ts';
import { startLinkedNode } from './full-node.ts';
import { Lateness } from './link-delay.ts';

export interface LinkedMeshInit {
  readonly seed: number;
  readonly nodeCount: number;
  readonly link: LinkSettings;
  readonly settings?: Partial<NodeInit> | undefined;
}

export interface LinkedMesh {
  readonly nodes: readonly RunningNode[];
  stop(): Promise<void>;
}

/** The same number of dials as on a simulated node. */
const dialCount = 10;
/** Time limit for the nodes to discover each other, generous enough for a busy machine. */
const assembleLimitMs = 120_000;
/** Connections per node that are considered enough to route every message. */
const linesWanted = 4;
const pauseMs = 250;
/** A dial takes about a dozen round trips, and all nodes share this process. */
const dialLimitMs = 20_000;

/** @throws AmpError AMP-1906 when the nodes do not discover each other */
export async function startLinkedMesh({
  seed,
  nodeCount,
  link,
  settings,
}: LinkedMeshInit): Promise<LinkedMesh> {
  const folder = await mkdtemp(join(tmpdir(), 'ampmesh-live-'));
  const nodes: RunningNode[] = [];
  const indexAtPort = new Map<number, number>();
  const delays = {
    link: linkPeers(seed, link, nodeCount),
    lateness: new Lateness(),
    peerAtPort: (port: number) => indexAtPort.get(port),
  };
  const stop = async () => {
    await Promise.all(nodes.map((node) => node.stop()));
    await rm(folder, { recursive: true, force: true });
  };
  try {
    for (let self = 0; self < nodeCount; self++) {
      const node = await startLinkedNode({ ...delays, self, folder, settings });
      const address = node.transport.addresses()[0]!;
      indexAtPort.set(Number(/\/tcp\/(\d+)/.exec(address)![1]), self);
      nodes.push(node);
    }
    await connectAll(nodes);
    return { nodes, stop };
  } catch (error) {
    await stop();
    throw error;
  }
}

/**
 * Each node dials its predecessors one at a time, so that no node gets concurrent dials and refuses one. Single
 * connections may fail on a busy machine; that is fine while every node has enough.
 */
async function connectAll(nodes: readonly RunningNode[]): Promise<void> {
  const endMs = performance.now() + assembleLimitMs;
  const linesMin = Math.min(linesWanted, nodes.length - 1);
  const lonely = () => nodes.filter(({ peer }) => peer.peers().length < linesMin);
  do {
    for (let before = 1; before <= Math.min(dialCount, nodes.length - 1); before++) {
      const pairs = nodes
        .slice(before)
        .map((node, at) => ({ node, other: nodes[at]! }))
        .filter(({ node, other }) => !node.peer.peers().includes(other.did));
      await Promise.allSettled(pairs.map(({ node, other }) => connect(node, other)));
    }
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
    if (performance.now() > endMs) {
      throw new AmpError(
        'AMP-1906',
        `After ${assembleLimitMs / 1000} s ${lonely().length} nodes have fewer than ${linesMin} connections.`,
      );
    }
  } while (lonely().length > 0);
}

async function connect(node: RunningNode, other: RunningNode): Promise<void> {
  await hangUp(node, other);
  await node.transport.dial(other.transport.addresses()[0]!, AbortSignal.timeout(dialLimitMs));
}

/**
 * Closes the connections to `other`. On a busy machine, a connection can open without the nodes identifying each other,
 * and it never recovers.
 */
async function hangUp(node: RunningNode, other: RunningNode): Promise<void> {
  const { libp2p } = node.transport;
  const lines = libp2p.getConnections().filter(({ remotePeer }) => toNodeId(remotePeer) === other.did);
  await Promise.all(lines.map((line) => line.close()));
}
