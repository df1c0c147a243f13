/** What a multiaddr says, and in which order a node's addresses are worth trying. */
import { networkInterfaces } from 'node:os';
import { peerIdFromString } from '@libp2p/peer-id';
import { multiaddr } from '@multiformats/multiaddr';
import type { NodeId } from '../../../protocol/brand.ts';
import { toNodeId } from '../node-id.ts';

/** Addresses that are kept, told and tried of one node. */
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

/** The node that an address names at its end. */
export function nodeInAddress(address: string): NodeId | undefined {
  const last = multiaddr(address).getComponents().at(-1);
  return last?.name === 'p2p' && last.value !== undefined
    ? toNodeId(peerIdFromString(last.value))
    : undefined;
}

/**
 * Best first. A node of this machine is tried on loopback first. A node of another machine is never tried there:
 * that port belongs to somebody else here.
 */
export function orderAddresses(told: readonly string[]): readonly string[] {
  const all = [...new Set(told.map(withoutName))];
  const outer = all.filter((address) => !isLoopback(address));
  const ips = outer.filter((address) => !isRelayed(address)).flatMap((address) => ipOf(address) ?? []);
  const own = ips.length === 0 ? [] : Object.values(networkInterfaces()).flat();
  const isHere = ips.every((ip) => own.some((one) => one?.address === ip));
  const rank = (one: string) =>
    4 * Number(isRelayed(one)) + 2 * Number(!isLoopback(one)) + Number(one.endsWith('/ws'));
  return (isHere ? all : outer).sort((a, b) => rank(a) - rank(b)).slice(0, addressesMax);
}
