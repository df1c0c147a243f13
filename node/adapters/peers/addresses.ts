/** Helpers for inspecting multiaddrs and ordering them for dialing. */
import { networkInterfaces } from 'node:os';
import { peerIdFromString } from '@libp2p/peer-id';
import { multiaddr } from '@multiformats/multiaddr';
import type { NodeId } from '../../../protocol/brand.ts';
import { toNodeId } from '../node-id.ts';

/** Maximum number of addresses stored, advertised and dialed per node. */
export const addressesMax = 16;

export function ipOf(address: string): string | undefined {
  return /^\/ip[46]\/([^/]+)/.exec(address)?.[1];
}

export function isLoopback(address: string): boolean {
  return /^\/ip(4\/127\.|6\/::1\/)/.test(address);
}

export function isRelayed(address: string): boolean {
  return address.includes('/p2p-circuit');
}

export function withoutName(address: string): string {
  return address.replace(/\/p2p\/[^/]+$/, '');
}

/** Returns the node identified by the address's trailing `/p2p/` component. */
export function nodeInAddress(address: string): NodeId | undefined {
  const last = multiaddr(address).getComponents().at(-1);
  return last?.name === 'p2p' && last.value !== undefined
    ? toNodeId(peerIdFromString(last.value))
    : undefined;
}

/**
 * Sorts addresses in dialing order. A node on this machine is tried on loopback first. A remote node's loopback
 * addresses are dropped, because that port belongs to a different process here.
 */
export function orderAddresses(told: readonly string[]): readonly string[] {
  const all = [...new Set(told.map(withoutName))];
  const outer = all.filter((address) => !isLoopback(address));
  const ips = outer.filter((address) => !isRelayed(address)).flatMap((address) => ipOf(address) ?? []);
  const own = ips.length === 0 ? [] : Object.values(networkInterfaces()).flat();
  const isHere = ips.every((ip) => own.some((networkInterface) => networkInterface?.address === ip));
  const rank = (address: string) =>
    4 * Number(isRelayed(address)) + 2 * Number(!isLoopback(address)) + Number(address.endsWith('/ws'));
  return (isHere ? all : outer).sort((a, b) => rank(a) - rank(b)).slice(0, addressesMax);
}
