/** The native libraries that `ampmesh-slim` leaves out. A node runs without all of them. */
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { AmpError } from '../protocol/errors.ts';
import { readPackageInfo } from './package-info.ts';

/** The features that a machine loses without each library. */
export const optionalLibraries = {
  'onnxruntime-node':
    'there is no embedding model. Searches from this machine, and for its agents and documents, compare words instead of sentences, and so find less',
  '@duckdb/node-api': 'this machine runs no SQL, and reads no Parquet files',
  esbuild:
    'this machine cannot simulate TypeScript agents, or send them with "deploy". It still hosts deployed ones',
  'sodium-native': 'signatures take about twice as long',
  'node-datachannel': 'two machines behind NATs talk through a relay, instead of over WebRTC',
} as const;

export type OptionalLibrary = keyof typeof optionalLibraries;

export interface AbsentLibrary {
  readonly name: OptionalLibrary;
  readonly what: string;
  readonly todo: string;
}

export function listAbsentLibraries(): readonly AbsentLibrary[] {
  const names = Object.keys(optionalLibraries) as OptionalLibrary[];
  return names.filter((name) => !isInstalled(name)).map(describeAbsence);
}

/** Call it before the library is imported. @throws AmpError AMP-1508 with the command that installs it */
export function requireLibrary(name: OptionalLibrary): void {
  if (isInstalled(name)) return;
  const { what, todo } = describeAbsence(name);
  throw new AmpError('AMP-1508', what, { name }, undefined, todo);
}

/** `resolve` would not do, because it remembers a failure until the process ends. */
function isInstalled(name: OptionalLibrary): boolean {
  const folders = createRequire(import.meta.url).resolve.paths(name) ?? [];
  return folders.some((folder) => existsSync(join(folder, name, 'package.json')));
}

function describeAbsence(name: OptionalLibrary): AbsentLibrary {
  const what = `The library ${name} is not installed, so ${optionalLibraries[name]}.`;
  return { name, what, todo: `To install it, run "${writeInstallCommand([name])}".` };
}

/** The command puts the libraries beside this package, which is installed globally or in a project. */
export function writeInstallCommand(names: readonly OptionalLibrary[]): string {
  const { root, dependencies, optionalDependencies, peerDependencies } = readPackageInfo();
  const versions = { ...dependencies, ...optionalDependencies, ...peerDependencies };
  const isInProject = existsSync(join(root, '../../package.json'));

  const words = names.map((name) => `${name}@${versions[name]}`);
  return ['npm install', ...(isInProject ? [] : ['--global']), ...words].join(' ');
}
