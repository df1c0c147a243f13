/** The package's entry points. Every build makes its `exports` from this table. */

export interface EntryPoint {
  /** The key in the `exports` of a manifest. */
  readonly subpath: string;
  /** The name of its bundle for Node.js, in the folder `lib`. */
  readonly bundle: string;
  /** The path of its source file, without the extension. */
  readonly source: string;
  readonly isForBrowsers?: boolean;
}

export const entryPoints: readonly EntryPoint[] = [
  { subpath: '.', bundle: 'index', source: 'index', isForBrowsers: true },
  { subpath: './client', bundle: 'client', source: 'client', isForBrowsers: true },
  { subpath: './node', bundle: 'node', source: 'node/index' },
  { subpath: './server', bundle: 'server', source: 'server/index' },
  { subpath: './testing', bundle: 'testing', source: 'testing/index' },
];
