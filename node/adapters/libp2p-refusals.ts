/** Argument checks of the transport, each of which throws an `AmpError` with its own code. */
import type { PeerId } from '@libp2p/interface';
import type { NodeId } from '../../protocol/brand.ts';
import { AmpError } from '../../protocol/errors.ts';
import type { Libp2pTransportInit } from './libp2p-transport-types.ts';
import { toPeerId } from './node-id.ts';

const swarmKeyBytes = 32;

export function checkSwarmKey({ isClosed, swarmKey }: Libp2pTransportInit): void {
  if (isClosed === true && swarmKey === undefined) {
    throw new AmpError('AMP-1312', 'The mesh is closed and the node has no swarm key.');
  }
  if (swarmKey !== undefined && swarmKey.length !== swarmKeyBytes) {
    throw new AmpError('AMP-1312', `A swarm key has ${swarmKeyBytes} bytes, not ${swarmKey.length}.`);
  }
}

export function checkLength(bytes: Uint8Array, limit: number): void {
  if (bytes.length > limit) {
    throw new AmpError(
      'AMP-1310',
      `A message of ${bytes.length} bytes exceeds the limit of ${limit} bytes.`,
      { limit },
    );
  }
}

export function peerIdOf(node: NodeId): PeerId {
  const peer = toPeerId(node);
  if (peer === undefined) throw new AmpError('AMP-1103', `${node} is not a valid DID of a node.`, { node });
  return peer;
}

export async function dialing<T>(target: string, attempt: Promise<T>): Promise<T> {
  try {
    return await attempt;
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new AmpError('AMP-1314', `${target} could not be reached: ${reason}.`, { target, reason }, cause);
  }
}
