/** This release, and the oldest one that may share a mesh with it. An older node is refused when it connects. */
import { AmpError } from '../errors.ts';

/** The version in package.json; `test/node/cluster/upgrade.test.ts` keeps the two equal. */
export const release = '0.14.0';

const releasePrefix = 'release/';

/** States the release in a `join` and a `welcome`. It is a feature, because a `join` may have no unknown field. */
export const releaseFeature = `${releasePrefix}${release}`;

export const oldestRelease = '0.13.0';

/** Whether the features of a node or a library state a supported release. Those before 0.13.0 state none. */
export function statesSupportedRelease(features: readonly string[] = []): boolean {
  const stated = features.find((feature) => feature.startsWith(releasePrefix))?.slice(releasePrefix.length);
  return stated !== undefined && stated.localeCompare(oldestRelease, 'en', { numeric: true }) >= 0;
}

export const describeOldNode = (name: string) =>
  new AmpError(
    'AMP-1007',
    `The node ${name} runs a release before ${oldestRelease}.`,
    {},
    undefined,
    'Upgrade it. Its data stays as it is.',
  );
