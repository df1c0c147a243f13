import { instanceFeature } from '../calls/index.ts';
import { statesSupportedRelease } from './releases.ts';

/**
 * Whether a `join` looks like that of an unsupported library. Every library announces an instance, but a raw agent may
 * do so too. So a node only reports such an agent, and never refuses it.
 */
export function suggestsOldLibrary(features: readonly string[] = []): boolean {
  return features.some((feature) => feature.startsWith(instanceFeature)) && !statesSupportedRelease(features);
}
