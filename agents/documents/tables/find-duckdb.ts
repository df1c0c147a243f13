/** DuckDB answers table queries. It would be a third of the installation, so users install it beside the package. */
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { basename, dirname, join } from 'node:path';
import { readPackageInfo } from '../../../node/package-info.ts';

const name = '@duckdb/node-api';

/** Returns a sentence with the command that installs DuckDB for this installation, or `undefined` if it is there. */
export function describeMissingDuckDb(): string | undefined {
  // Node.js remembers a failed lookup, and a service outlives the installation.
  const folders = createRequire(import.meta.url).resolve.paths(name) ?? [];
  if (folders.some((folder) => existsSync(join(folder, name)))) return undefined;
  const { root, peerDependencies } = readPackageInfo();
  const above = basename(dirname(root)) === 'node_modules' ? dirname(dirname(root)) : root;
  const isProject = existsSync(join(above, 'package.json'));
  // A global package is in PREFIX/lib/node_modules, or on Windows in PREFIX/node_modules.
  const prefix = isProject || process.platform === 'win32' ? above : dirname(above);
  const command = `npm install ${isProject ? '' : '--global '}--prefix "${prefix}" ${name}@${peerDependencies?.[name]}`;
  return `Spreadsheets are searched, but totals over their rows need DuckDB (70 MB). Run: ${command}`;
}
