/** Chooses the discovery index of a scenario, and says where that differs from real nodes. */
import { gossipNodesMax, type IndexChoice } from '../../node/runtime/discovery/index.ts';

interface IndexFacts {
  readonly index?: IndexChoice;
  readonly peers: number;
}

/**
 * Largest mesh that uses the gossip index by default. Its memory is quadratic: 1,000 peers were measured at 1.9 GB,
 * half of a thread's limit.
 */
const gossipPeersMax = 1_000;

const directoryNote =
  'Runs of more than 1,000 peers used the DHT (`index: dht`). With the DHT, finding an agent takes longer. If many agents have nearly the same capability, semantic search finds only about 500 of them. Set `index:` to use the same index at all sizes.';

export function chooseIndex({ index, peers }: IndexFacts): IndexChoice {
  return index ?? (peers > gossipPeersMax ? 'dht' : 'gossip');
}

/** Returns the caveat about a run's index, if it needs one. */
export function noteIndex(scenario: IndexFacts): string | undefined {
  const index = chooseIndex(scenario);
  if (scenario.index === undefined && index === 'dht') return directoryNote;

  const isLarge = scenario.peers >= gossipNodesMax;
  const usesDht = index === 'dht';
  if (index === 'auto' || usesDht === isLarge) return undefined;

  const runs = isLarge ? `${gossipNodesMax} or more` : `fewer than ${gossipNodesMax}`;
  const real = isLarge ? 'the DHT' : 'gossip';
  return `Runs of ${runs} nodes used \`index: ${index}\`, but real nodes would have found agents through ${real}. Set \`index: auto\` to do as they do.`;
}
