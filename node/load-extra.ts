/** Loads the optional parts in `extras/`. No other code refers to that folder, so the product works without it. */
import { existsSync } from 'node:fs';
import { extname } from 'node:path';
import { fileURLToPath } from 'node:url';
import { AmpError } from '../protocol/errors.ts';

/** The modules that are loaded on demand. The build makes each of them an entry point. */
export const extraModules = [
  'demo/command',
  'bench/command',
  'sim/replications/command',
  'sim/models/index',
] as const;
export type ExtraModule = (typeof extraModules)[number];

const extrasUrl = new URL('../extras/', import.meta.url);

/** The path of a file or folder in `extras/`, which may be absent. */
export function locateExtra(path: string): string {
  return fileURLToPath(new URL(path, extrasUrl));
}

/** Imports a module of `extras/`, or resolves with `undefined` if it is absent. */
export async function loadExtra<Exports>(name: ExtraModule): Promise<Exports | undefined> {
  const url = new URL(`${name}${extname(import.meta.url)}`, extrasUrl);
  return existsSync(url) ? import(url.href) : undefined;
}

/** The error for a `feature` that needs the absent folder. */
export function missingExtrasError(feature: string): AmpError {
  return new AmpError('AMP-1508', `${feature} needs the folder ${locateExtra('')}, which is missing.`);
}
