/** This release, and the oldest one that may share a mesh with it. An older node is refused when it connects. */
import { AmpError } from '../errors.ts';

/** The version in package.json; `test/node/cluster/upgrade.test.ts` keeps the two equal. */
export const release = '0.13.0';

/** States the release in a `join` and a `welcome`. It is a feature, because a `join` may have no unknown field. */
export const releaseFeature = `release/${release}`;

export const oldestRelease = '0.12.0';

/** The oldest release does not state its number in a `welcome`, but it is the first with this feature. */
export const baselineFeature = 'chains';

export const describeOldNode = (name: string) =>
  new AmpError(
    'AMP-1007',
    `The node ${name} runs a release before ${oldestRelease}.`,
    {},
    undefined,
    'Upgrade it. Its data stays as it is.',
  );
