/** The client and the command of this release, and of another one to compare with. */
import { existsSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import * as ownClient from '../../client.ts';
import { readPackageInfo } from '../../node/package-info.ts';
import { AmpError } from '../../protocol/errors.ts';

export interface Release {
  readonly command: string;
  readonly client: typeof ownClient;
}

const ownRelease: Release = {
  command: join(readPackageInfo().root, 'cli/ampmesh.js'),
  client: ownClient,
};

/** This release, and the one in `folder`: a clone with its dependencies, or an installed package. */
export async function listReleases(folder: string | undefined): Promise<readonly Release[]> {
  return folder === undefined ? [ownRelease] : [ownRelease, await loadRelease(resolve(folder))];
}

async function loadRelease(folder: string): Promise<Release> {
  const manifest = join(folder, 'package.json');
  const command = join(folder, 'cli/ampmesh.js');
  const entry: unknown =
    existsSync(command) &&
    existsSync(manifest) &&
    JSON.parse(readFileSync(manifest, 'utf8')).exports?.['./client'];
  if (typeof entry !== 'string') {
    throw new AmpError(
      'AMP-1502',
      `--release must name a clone or an installed package of ampmesh, and ${folder} is neither.`,
    );
  }
  // Yjs warns when it is loaded twice, but the two releases share no document.
  Reflect.deleteProperty(globalThis, '__ $YJS$ __');
  return { command, client: await import(pathToFileURL(join(folder, entry)).href) };
}
