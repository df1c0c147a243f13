/** Pure functions that decide whether other nodes can dial this one, and explain why a path is relayed. */
import { stunFeature, type WebRtc, webRtcFeature } from '../webrtc.ts';
import type { NeighbourFacts } from './neighbours.ts';

/**
 * Whether most nodes cannot dial this one. Its addresses do not tell: all nodes of an office network have private ones.
 * @param callerCount the neighbours on other machines that have dialed this node directly
 */
export function isHidden(neighbours: readonly NeighbourFacts[], callerCount: number): boolean {
  const results = neighbours.flatMap(({ call }) => call?.result ?? []);
  const reachedCount = results.filter((result) => result === 'reached').length;
  return results.length - reachedCount > Math.max(reachedCount, callerCount);
}

/** Returns the UDP port on which a node with these features answers STUN requests. */
export function stunPortOf(features: readonly string[] = []): number | undefined {
  const port = Number(features.find((feature) => feature.startsWith(stunFeature))?.slice(stunFeature.length));
  return Number.isInteger(port) && port > 0 && port <= 65_535 ? port : undefined;
}

export interface RelayReason {
  readonly why: string;
  readonly todo: string;
}

/** Says why the path to a neighbour goes through a relay, and how to change that. */
export function explainRelay(
  { features = [] }: NeighbourFacts,
  { isOn, failure, servers }: Pick<WebRtc, 'isOn' | 'failure' | 'servers'>,
): RelayReason {
  const forward = 'forward the TCP port of one of the two nodes, and put its external address in "announce"';
  if (failure !== undefined) {
    return {
      why: `this node cannot use WebRTC, because ${failure}`,
      todo: `Install ampmesh with its optional dependencies, or ${forward}.`,
    };
  }
  if (!isOn) {
    return {
      why: 'neither node can dial the other, and no neighbour helps them to pass their NATs',
      todo: 'On a machine that both can reach, run "ampmesh up --set stunPort=3478" and open UDP port 3478.',
    };
  }
  if (!features.includes(webRtcFeature)) {
    return {
      why: 'the other node does not use WebRTC',
      todo: 'Run "ampmesh doctor" there.',
    };
  }
  return {
    why: 'WebRTC has found no path yet. A symmetric NAT, or a firewall that blocks UDP, allows none',
    todo: `Check that UDP reaches ${servers.join(' or ') || 'the other machine'}, or ${forward}. The relay works meanwhile.`,
  };
}
