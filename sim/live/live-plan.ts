/** Checks whether a gossip scenario can run on real nodes. */
import { AmpError } from '../../protocol/errors.ts';
import { RandomStream } from '../clock/random.ts';
import type { GossipPopulationInit } from '../gossip/population.ts';
import type { SimGossipSettings } from '../gossip/settings.ts';
import type { LinkSettings } from '../network/link-model.ts';

/** The settings of a run on real nodes, named as in a simulated run. It is sent to worker processes unchanged. */
export type LivePlan = Pick<
  GossipPopulationInit,
  | 'seed'
  | 'peerCount'
  | 'dialCount'
  | 'link'
  | 'settings'
  | 'sourceCount'
  | 'messageCount'
  | 'messageBytes'
  | 'messageIntervalMs'
  | 'warmUpMs'
  | 'lingerMs'
>;

/** The most real nodes on one machine, estimated from 8 MB and a socket pair each. */
const livePeersMax = 200;

/** Maps gossip settings to the option names of js-libp2p. */
export const gossipOptionNames = {
  degree: 'D',
  degreeLow: 'Dlo',
  degreeHigh: 'Dhi',
  degreeScore: 'Dscore',
  degreeOut: 'Dout',
  degreeLazy: 'Dlazy',
  gossipShare: 'gossipFactor',
  heartbeatMs: 'heartbeatInterval',
  floodPublish: 'floodPublish',
  pruneBackoffMs: 'pruneBackoff',
} as const satisfies Partial<Record<keyof SimGossipSettings, string>>;

/** @throws AmpError AMP-1903 for features that only the simulated network has. */
export function checkLivePlan(
  plan: LivePlan & { readonly faults?: readonly unknown[]; readonly churn?: unknown },
): void {
  if (plan.peerCount > livePeersMax) {
    refuse(`${plan.peerCount} peers (the limit is ${livePeersMax} on one machine)`);
  }
  checkLiveLink(plan.link);
  if (plan.faults !== undefined && plan.faults.length > 0) refuse('faults');
  if (plan.churn !== undefined) refuse('churn');
  for (const [key, value] of Object.entries(plan.settings ?? {})) {
    if (key === 'implementation' ? value !== 'js-libp2p' : !(key in gossipOptionNames)) {
      refuse(`the gossip setting ${key}: ${value}`);
    }
  }
}

/** @throws AmpError AMP-1903 for link settings that a real connection cannot emulate. */
export function checkLiveLink(link: LinkSettings): void {
  if ((link.lossShare ?? 0) > 0) refuse('lossShare, because TCP retransmits lost packets');
  if (link.uplinkBytesPerSecond !== undefined) refuse('uplinkBytesPerSecond');
}

function refuse(what: string): never {
  throw new AmpError('AMP-1903', `Live mode does not support ${what}.`, { mode: 'live' });
}

/** Derives a peer's Ed25519 seed, so that the same plan always has the same peer ids and Kademlia positions. */
export function drawPeerSeed(seed: number, index: number): Uint8Array {
  return RandomStream.fromSeed(seed).split('live', index).bytes(32);
}
