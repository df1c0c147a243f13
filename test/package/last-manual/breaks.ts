/** The release whose manual is promised. After a release, name that one here, and empty the lists below. */
export const lastRelease = '0.13.0';

export type Kind =
  | 'typescript'
  | 'python'
  | 'types'
  | 'exports'
  | 'methods'
  | 'settings'
  | 'commands'
  | 'reference'
  | 'routes';

/**
 * What this release breaks on purpose, each with a phrase of the entry in CHANGELOG.md that gives the gain and the upgrade
 * step. A failure of the test shows the name to list.
 */
export const deliberateBreaks: Readonly<Record<Kind, Readonly<Record<string, string>>>> = {
  typescript: {},
  python: {},
  types: {},
  exports: {},
  methods: {},
  settings: {},
  commands: {},
  reference: {},
  routes: {},
};
