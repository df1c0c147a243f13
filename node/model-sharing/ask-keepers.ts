/** A serving node's own requests to the keepers. */
import { AmpError, isCodeNamed } from '../../protocol/errors.ts';
import type { QueueWith } from '../../protocol/queue/requests.ts';
import type { MeshPeer } from '../runtime/mesh-peer.ts';

export interface KeepersAnswer<Item> {
  readonly items: readonly Item[];
  readonly next?: string | undefined;
}

/** Resolves with `undefined` if this machine may not ask the keepers, or their leader has an older release. It then counts alone. */
export type AskKeepers = <Item, Verb extends 'serve' | 'book' | 'booked'>(
  verb: Verb,
  terms: QueueWith<Verb>,
) => Promise<KeepersAnswer<Item> | undefined>;

export function createAskKeepers(peer: MeshPeer): AskKeepers {
  return async (verb, terms) => {
    // A question must not make the nodes of a mesh without queues choose keepers.
    const isNeedless = verb === 'booked' && peer.keeping.made?.machine.group === undefined;
    if (isNeedless || peer.servers.hasSelf) return undefined;

    const operator = peer.approvals.findOperator();
    const { items = [], next, refusal } = await peer.keeping.service.askAsOperator(operator, verb, terms);
    if (refusal === undefined) return { items: items as never[], next };
    if (isCodeNamed(refusal.code, 'schema') && refusal.path === 'do') return undefined;
    throw new AmpError(refusal.code, refusal.message);
  };
}
