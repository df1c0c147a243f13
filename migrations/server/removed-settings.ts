/** The settings that have gone. A value in a file, a profile or the environment is ignored, so that it stops no node. */
export const removedSettings: readonly string[] = [
  // Up to 0.12.0, it chose the format of claims that 0.6.0 reads.
  'plainClaims',
];
